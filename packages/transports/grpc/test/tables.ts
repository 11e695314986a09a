// The tables whose rows the isolation test calls.

export type { Operation } from "../src/operations/table.ts";
export { sessionMethods } from "../src/server/methods.ts";
