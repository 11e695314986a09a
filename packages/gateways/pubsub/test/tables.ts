// The tables whose rows the isolation test calls.

export { methodsByName } from "../src/methods.ts";
export { routes } from "../src/rest/routes.ts";
