// The tables whose rows the isolation test calls.

export { routes } from "../src/service.ts";
