// The tables whose rows the isolation test calls.

export { sessionMethods } from "../src/server/methods.ts";
