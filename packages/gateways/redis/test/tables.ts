// The tables whose rows the isolation test calls.

export { commandTable } from "../src/command-table.ts";
