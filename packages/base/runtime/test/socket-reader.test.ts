// SocketReader on loopback sockets: plaintext and TLS, with and without Node's private fields.

import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import type { Socket } from "node:net";
import { setImmediate } from "node:timers/promises";
import { promisify } from "node:util";
import { lease, plaintextConnection, release, type TcpEvents, type TcpSocket } from "@varve/runtime";
import { adoptSocket, SocketReader } from "@varve/runtime/node";
import { describe, expect, test, vi } from "vitest";
import { isDisabled } from "../src/node/unsupported/switch.ts";
import { socketPair } from "./socket-pair.ts";

const waitFor = (check: () => void) => vi.waitFor(check, { interval: 2, timeout: 20_000 });

/** Reads the socket through the TCP port. */
function adopt(socket: Socket, events: Partial<TcpEvents> = {}) {
  const chunks: Uint8Array[] = [];
  const closed = Promise.withResolvers<void>();
  let port!: TcpSocket;
  adoptSocket(socket, plaintextConnection, (adopted) => {
    port = adopted;
    const data = (chunk: Uint8Array): void => {
      chunks.push(chunk);
      events.data?.(chunk);
    };
    return { ...events, data, closed: closed.resolve };
  });
  return { port, closed: closed.promise, received: () => Buffer.concat(chunks) };
}

describe.each([
  { name: "plaintext", isTls: false, isDirect: true },
  { name: "TLS", isTls: true, isDirect: true },
  { name: "plaintext with ordinary reads", isTls: false, isDirect: false },
  { name: "TLS with ordinary reads", isTls: true, isDirect: false },
])("$name", ({ isTls, isDirect }) => {
  test("delivers every chunk that the socket had buffered, then later input", async () => {
    const { socket, peer } = await socketPair(isTls, isDirect);
    for (const text of ["three ", "two ", "one "]) socket.unshift(Buffer.from(text));
    const { closed, received } = adopt(socket);
    peer.end("four");
    await closed;
    expect(String(received())).toBe("one two three four");
  });

  test("keeps the order of input across pauses, and leaves each chunk to its receiver", async () => {
    const { socket, peer } = await socketPair(isTls, isDirect);
    const sent = randomBytes(2_000_000);
    let [isPaused, eventsWhilePaused] = [false, 0];
    const { port, closed, received } = adopt(socket, {
      async data() {
        if (isPaused) eventsWhilePaused += 1;
        isPaused = true;
        port.pause();
        await setImmediate();
        isPaused = false;
        port.resume();
      },
    });
    peer.end(sent);
    await closed;
    expect(received().equals(sent)).toBe(true);
    expect(eventsWhilePaused).toBe(0);
  });

  test.each([false, true])(
    "a close waits behind input that arrived while paused (half-open: %s)",
    async (isHalfOpen) => {
      const { socket, peer } = await socketPair(isTls, isDirect);
      let receivedAtEnd: string | undefined;
      const ended = (): void => {
        receivedAtEnd = String(received());
        port.end();
      };
      const { port, closed, received } = adopt(socket, isHalfOpen ? { ended } : {});
      port.pause();
      // Holds back the TCP reads, so that one takes both the data and TLS's closing alert.
      socket.pause();
      await new Promise<void>((resolve) => peer.end("last words", resolve));
      socket.resume();
      await waitFor(() => expect(socket.bytesRead).toBe(10));
      for (let turn = 0; turn < 5; turn++) await setImmediate();
      port.resume();
      await closed;
      expect(String(received())).toBe("last words");
      expect(receivedAtEnd).toBe(isHalfOpen ? "last words" : undefined);
    },
  );

  test("a paused socket stops reading", async () => {
    const { socket, peer } = await socketPair(isTls, isDirect);
    adopt(socket).port.pause();
    peer.write(Buffer.alloc(4_000_000));
    await waitFor(() => expect(socket.bytesRead).toBeGreaterThan(0));
    for (let turn = 0; turn < 50; turn++) await setImmediate();
    expect(socket.bytesRead).toBeLessThan(300_000);
  });

  test("a paused socket with no input notices a close", async () => {
    const { socket, peer } = await socketPair(isTls, isDirect);
    const { port, closed } = adopt(socket);
    port.pause();
    peer.end();
    await closed;
    expect(socket.destroyed).toBe(true);
  });

  if (!isDirect || isDisabled("direct-reads")) return;

  test("reads into the receiver's buffer, and holds its lease until the socket closes", async () => {
    const { socket, peer } = await socketPair(isTls, isDirect);
    const sent = randomBytes(300_000);
    const target = new Uint8Array(sent.length + 1);
    const free = vi.fn();
    lease(target.buffer, free);
    let filled = 0;
    new SocketReader(socket).start({
      nextBuffer: () => target.subarray(filled),
      data(chunk) {
        filled += chunk.length;
      },
      ended() {},
    });
    peer.write(sent);
    await waitFor(() => expect(filled).toBe(sent.length));
    expect(sent.equals(target.subarray(0, filled))).toBe(true);
    release(target);
    expect(free).not.toHaveBeenCalled();
    await once(socket.destroy(), "close");
    expect(free).toHaveBeenCalledOnce();
  });
});

describe("in a process that survives uncaught exceptions", () => {
  /** Reads "abcd" in four reads, each into a new buffer. @returns what the receiver got. */
  async function readWith(onChunk: string): Promise<string> {
    const script = `
      import { connect, createServer } from "node:net";
      import { SocketReader } from ${JSON.stringify(new URL("../src/node/socket-reader.ts", import.meta.url).href)};
      process.on("uncaughtException", () => {});
      const letters = [..."abcd"];
      let peer;
      const server = createServer((socket) => {
        server.close();
        new SocketReader(socket).start({
          nextBuffer: () => new Uint8Array(1),
          data(chunk) {
            process.stdout.write(String.fromCharCode(...chunk));
            setImmediate(() => (letters.length > 0 ? peer.write(letters.shift()) : peer.end()));
            ${onChunk}
          },
          ended: () => socket.destroy(),
        });
      }).listen(0, "127.0.0.1", () => {
        peer = connect(server.address().port, "127.0.0.1").resume();
        peer.write(letters.shift());
      });`;
    return (await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script])).stdout;
  }

  test("an exception in a later tick of a read corrupts no input", async () => {
    expect(await readWith(`process.nextTick(() => { throw new Error("unrelated"); });`)).toBe("abcd");
  });

  test("a receiver that throws gets no more input", async () => {
    expect(await readWith(`throw new Error("in the middle of a chunk");`)).toBe("a");
  });
});

test.skipIf(isDisabled("direct-reads")).each([false, true])(
  "a withdrawn buffer is released without a read, and is not written to; TLS: %s",
  async (isTls) => {
    const { socket, peer } = await socketPair(isTls, true);
    const [buffer, free] = [new Uint8Array(100), vi.fn()];
    lease(buffer.buffer, free);
    let offered: Uint8Array | undefined = buffer;
    const received: number[] = [];
    const reader = new SocketReader(socket);
    reader.start({ data: (chunk) => received.push(...chunk), ended() {}, nextBuffer: () => offered });
    offered = undefined;
    release(buffer);
    expect(free).not.toHaveBeenCalled();
    reader.renewBuffer();
    await waitFor(() => expect(free).toHaveBeenCalledOnce());
    peer.write(Uint8Array.of(1, 2, 3));
    await waitFor(() => expect(received).toEqual([1, 2, 3]));
    expect(new Set(buffer)).toEqual(new Set([0]));
  },
);
