// Connects a protocol's raw test client to a real node.

import { connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import type { RawClient, Time } from "../../../support/protocols/raw-client.ts";

export const realTime: Time = {
  async until(condition, withinMs = 60_000) {
    for (const endMs = performance.now() + withinMs; !condition() && performance.now() < endMs;) await delay(5);
    return condition();
  },
};

export function wireTo(client: RawClient, port: number): void {
  const socket = connect({ port, host: "127.0.0.1", noDelay: true })
    .on("data", (chunk: Buffer) => client.data(chunk.toString("latin1")))
    .on("error", () => {})
    .on("close", () => client.closed());
  client.wire = {
    write: (bytes) => void socket.write(bytes, "latin1"),
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    destroy: () => void socket.destroy(),
  };
}
