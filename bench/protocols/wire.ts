// Load clients that write pre-encoded frames and count responses, so that the server is the limit.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";

/** Sends `hello`, and waits until the responses satisfy `isDone`. */
export async function open(port: number, hello: Uint8Array, isDone: (received: Buffer) => boolean): Promise<Socket> {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  socket.setTimeout(60_000, () => socket.destroy(new Error("the server did not respond"))).write(hello);
  for (let received = Buffer.alloc(0); !isDone(received);) {
    const [chunk] = (await once(socket, "data")) as [Buffer];
    received = Buffer.concat([received, chunk]);
  }
  return socket.setTimeout(0);
}

export interface Pump {
  readonly socket: Socket;
  /** Messages in flight. */
  readonly window: number;
  /** A write carries a multiple of this many messages. */
  readonly step: number;
  /** The next `count` messages. */
  frames(count: number): Uint8Array;
  /** How many messages a chunk of responses confirms; may be a fraction. @throws if it reports an error. */
  confirmed(chunk: Buffer): number;
}

/** Keeps each pump's window full for `seconds`. @returns confirmed messages per second. */
export async function pumpFor(pumps: readonly Pump[], seconds: number): Promise<number> {
  let [total, isRunning] = [0, true];
  const failure = Promise.withResolvers<never>();
  for (const { socket, window, step, frames, confirmed } of pumps) {
    let capacity = window;
    const fill = () => {
      const count = Math.floor(capacity / step) * step;
      capacity -= count;
      if (count > 0 && isRunning) socket.write(frames(count));
    };
    socket.on("close", () => failure.reject(new Error("the server closed a connection")));
    socket.on("error", failure.reject);
    socket.on("data", (chunk: Buffer) => {
      try {
        const count = confirmed(chunk);
        total += count;
        capacity += count;
        fill();
      } catch (error) {
        failure.reject(error);
      }
    });
    fill();
  }
  try {
    return await Promise.race([rateOf(() => total, seconds), failure.promise]);
  } finally {
    isRunning = false;
    for (const { socket } of pumps) socket.destroy();
  }
}

/** Skips the first 200 ms, in which the windows fill. */
export async function rateOf(total: () => number, seconds: number): Promise<number> {
  await delay(200);
  const [before, beganMs] = [total(), performance.now()];
  await delay(seconds * 1_000);
  return ((total() - before) * 1_000) / (performance.now() - beganMs);
}

export function repeated(frame: Uint8Array, count: number): Buffer {
  return Buffer.alloc(frame.length * count, frame);
}

export function countOf(chunk: Buffer, byte: number): number {
  let count = 0;
  for (let at = chunk.indexOf(byte); at >= 0; at = chunk.indexOf(byte, at + 1)) count += 1;
  return count;
}
