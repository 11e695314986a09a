// The tables whose rows the isolation test calls.

export { commands } from "../src/codec.ts";
