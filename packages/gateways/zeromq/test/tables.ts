// The tables whose rows the isolation test calls.

export { pairings } from "../src/session.ts";
