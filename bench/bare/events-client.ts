// Client of the small-writes baseline. Like a real client, it has a producer's and a reader's connection to each
// server, and chooses an event's leader by its key.

import { connect } from "node:net";
import { crc32 } from "node:zlib";
import type { OpenEventClient } from "../small-writes/events.ts";
import { frameKinds, frameOf, readFrames } from "./events-frames.ts";

/** Sends a frame, and resolves when it is acked. */
type Request = (kind: number, body?: Buffer) => Promise<void>;

/** @param ports those of three instances of events-server.ts. */
export function bareEvents(ports: readonly number[]): OpenEventClient {
  return async (received) => {
    const sockets = new DisposableStack();
    function open(port: number): Request {
      const socket = sockets.adopt(connect({ port, host: "127.0.0.1", noDelay: true }), (one) => void one.destroy());
      const unacked: (() => void)[] = [];
      readFrames(socket, (kind) => (kind === frameKinds.ack ? unacked.shift()!() : received()));
      return (kind, body) =>
        new Promise((resolve) => {
          unacked.push(resolve);
          socket.write(frameOf(kind, body));
        });
    }
    const producers: Request[] = [];
    for (const port of ports) {
      const producer = open(port);
      await producer(frameKinds.peers, Buffer.from(JSON.stringify(ports.filter((other) => other !== port))));
      await open(port)(frameKinds.subscribe);
      producers.push(producer);
    }
    return {
      send: (key, value) => producers[crc32(key) % producers.length]!(frameKinds.produce, Buffer.from(key + value)),
      [Symbol.asyncDispose]: async () => sockets.dispose(),
    };
  };
}
