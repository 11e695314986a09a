// The tables whose rows the isolation test calls.

export { packetTypes } from "../src/codec/packets.ts";
