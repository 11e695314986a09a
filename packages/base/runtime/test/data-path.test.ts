// The native data path on real files and loopback sockets: mappings, sendfile and the fallbacks.

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { isMapped, loadMapped, release, retain, type TcpSocket } from "@varve/runtime";
import { DataPath, nodeDisk, nodeTcp, SocketWriter } from "@varve/runtime/node";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import {
  loadSystemCalls,
  missingSystemCalls,
  SystemCallError,
  type SystemCalls,
} from "../src/node/unsupported/system-calls.ts";
import { socketPair } from "./socket-pair.ts";

/** More than the socket buffers of both ends hold. */
const floodBytes = 24 * 1_048_576;
const content = randomBytes(floodBytes);

const failing = (call: string, code: string) => () => {
  throw new SystemCallError(call, code);
};

async function openFile(length: number, override: (calls: SystemCalls) => Partial<SystemCalls> = () => ({})) {
  const directory = mkdtempSync(join(tmpdir(), "varve-data-path-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "file");
  writeFileSync(path, content.subarray(0, length));
  const logger = { warn: vi.fn() };
  const real = loadSystemCalls();
  const calls = { ...real, sendfile: vi.fn(real.sendfile), ...override(real) };
  const dataPath = new DataPath("auto", logger, () => calls);
  const file = await nodeDisk(directory, dataPath).open("file", "read");
  const map = (position: number, bytes: number, verify = (_: Uint8Array) => true) =>
    file.pages!.map(position, bytes, verify)!;
  /** The mappings and descriptors of this process that refer to the file. */
  const references = () =>
    [
      ...readFileSync("/proc/self/maps", "utf8").split("\n"),
      ...readdirSync("/proc/self/fd").map((name) => linkOf(`/proc/self/fd/${name}`)),
    ].filter((line) => line.includes(path)).length;
  return { path, file, map, calls, dataPath, logger, references };
}

function linkOf(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return "";
  }
}

/** A function that writes and releases chunks. */
function senderOf(output: Pick<TcpSocket, "write">) {
  return (...parts: Uint8Array[]) =>
    new Promise<void>((resolve) => {
      output.write(parts, resolve);
      for (const part of parts) release(part);
    });
}

async function connect() {
  const accepted = Promise.withResolvers<TcpSocket>();
  const listener = await nodeTcp.listen("127.0.0.1:0", (socket) => {
    accepted.resolve(socket);
    return { data() {}, closed() {} };
  });
  const chunks: Uint8Array[] = [];
  const closed = Promise.withResolvers<void>();
  const events = { data: (chunk: Uint8Array) => void chunks.push(chunk.slice()), closed: closed.resolve };
  const client = await nodeTcp.connect(listener.address, events, new AbortController().signal);
  const server = await accepted.promise;
  listener.close();
  onTestFinished(() => {
    client.destroy();
    server.destroy();
  });
  const send = senderOf(server);
  return { client, server, send, received: () => closed.promise.then(() => Buffer.concat(chunks)) };
}

test("data.path=portable never loads the system calls", () => {
  const load = vi.fn(loadSystemCalls);
  const dataPath = new DataPath("portable", { warn() {} }, load);
  expect([dataPath.name, dataPath.attempt(() => 1), load.mock.calls.length]).toEqual(["portable", undefined, 0]);
});

test("data.path=native throws if a system call is forbidden", () => {
  expect(() => new DataPath("native", { warn() {} }, failing("mincore", "EPERM"))).toThrow("mincore failed with EPERM");
});

describe.skipIf(missingSystemCalls() !== undefined)("the native path", () => {
  test("loads without a warning, and is not chosen where node:ffi is switched off", () => {
    const script = `const { DataPath } = await import(${JSON.stringify(new URL("../src/node/data-path.ts", import.meta.url))});
      process.on("warning", (warning) => console.log(warning.message));
      const path = new DataPath("auto", { warn() {} });
      path.attempt(() => {});
      console.log(path.name);`;
    const run = (...flags: string[]) =>
      execFileSync(process.execPath, [...flags, "--input-type=module", "-e", script], { encoding: "utf8" });
    expect([run(), run("--no-experimental-ffi")]).toEqual(["native\n", "portable\n"]);
  });

  test("sends mapped and ordinary chunks in order, and then closes", async () => {
    const { file, map, calls, references } = await openFile(floodBytes);
    const { server, send, received } = await connect();
    const [head, middle, tail] = [Uint8Array.of(1, 2, 3).subarray(1), Buffer.from("middle"), Buffer.from("tail")];
    // A slow machine replaces the later mappings with copies before their turn comes.
    void send(map(0, 7));
    void send(content);
    void send(map(5, floodBytes - 5), middle, map(4_097, 70_000).subarray(3));
    void send(head, map(0, 100));
    void send(tail);
    server.end();
    const parts = [content.subarray(0, 7), content, content.subarray(5), middle, content.subarray(4_100, 74_097), head];
    expect((await received()).equals(Buffer.concat([...parts, content.subarray(0, 100), tail]))).toBe(true);
    expect(calls.sendfile).toHaveBeenCalled();
    await file.close();
    expect(references()).toBe(0);
  });

  test("a view maps the file only from `loadMapped` until its last release", async () => {
    const { file, map, references } = await openFile(100_000);
    const view = map(10, 50_000);
    expect(references()).toBe(1);
    expect(loadMapped(view)).toBe(true);
    retain(view);
    release(view);
    expect([isMapped(view), content.subarray(10, 50_010).equals(view), references()]).toEqual([true, true, 2]);
    release(view);
    expect(references()).toBe(1);
    await file.close();
  });

  test("a view that is held for long becomes a copy", async () => {
    const { path, file, map, references } = await openFile(100_000);
    const view = map(10, 50_000);
    loadMapped(view);
    await vi.waitFor(() => expect(references()).toBe(1), { timeout: 10_000 });
    truncateSync(path, 0);
    expect(content.subarray(10, 50_010).equals(view)).toBe(true);
    release(view);
    await file.close();
  });

  test("a stalled reader keeps no closed file open, and later gets the right bytes", async () => {
    const { file, map, references } = await openFile(floodBytes);
    const { client, server, send, received } = await connect();
    client.pause();
    void send(map(0, floodBytes));
    await file.close();
    expect(references()).toBe(0);
    server.end();
    client.resume();
    expect((await received()).equals(content)).toBe(true);
  });

  test.for([true, false])("pages evicted during a stall are read and verified (intact: %s)", async (isIntact) => {
    const { file, map, calls } = await openFile(floodBytes, () => ({
      probe: (_, length) => ({ length, isCached: () => false, close() {} }),
    }));
    const { server, send, received } = await connect();
    const verify = vi.fn((_: Uint8Array) => isIntact);
    const view = map(0, 100_000, verify);
    await new Promise((resolve) => setTimeout(resolve, 20));
    await send(view);
    server.end();
    expect((await received()).equals(content.subarray(0, isIntact ? 100_000 : 0))).toBe(true);
    expect(verify).toHaveBeenCalledOnce();
    expect(calls.sendfile).not.toHaveBeenCalled();
    await file.close();
  });

  test.for(["client", "server"] as const)("a reset by the %s leaks nothing to the next socket", async (side) => {
    const { file, map, references } = await openFile(floodBytes);
    const first = await connect();
    first.client.pause();
    const sent = Promise.all([first.send(map(0, floodBytes)), first.send(map(0, floodBytes))]);
    await new Promise((resolve) => setImmediate(resolve));
    first[side].reset();
    const next = await connect();
    await sent;
    next.server.end();
    expect(await next.received()).toHaveLength(0);
    await file.close();
    expect(references()).toBe(0);
  });

  test("a file that another process truncates closes the socket", async () => {
    const { path, file, map } = await openFile(100_000);
    const { send, received } = await connect();
    const view = map(0, 100_000);
    truncateSync(path, 0);
    await send(view);
    expect(await received()).toHaveLength(0);
    await file.close();
  });

  test("without sendfile, the write completes and the portable path takes over", async () => {
    const { file, map, dataPath, logger } = await openFile(100_000, () => ({
      sendfile: failing("sendfile", "EINVAL"),
    }));
    const { server, send, received } = await connect();
    await send(map(0, 100_000));
    server.end();
    expect((await received()).equals(content.subarray(0, 100_000))).toBe(true);
    expect(logger.warn).toHaveBeenCalledExactlyOnceWith(expect.any(String), { reason: "sendfile failed with EINVAL" });
    expect([dataPath.name, map(0, 100)]).toEqual(["portable", undefined]);
    await file.close();
  });

  test("without mmap, the portable path takes over", async () => {
    const { file, map, dataPath } = await openFile(100_000, () => ({ mapFile: failing("mmap", "ENODEV") }));
    expect(loadMapped(map(0, 100))).toBe(false);
    expect([map(0, 100), dataPath.portableReason]).toEqual([undefined, "mmap failed with ENODEV"]);
    await file.close();
  });

  describe("over TLS", () => {
    async function connectTls() {
      const { socket, peer } = await socketPair(true);
      const writer = new SocketWriter(socket, false);
      const send = senderOf(writer);
      return { socket, peer, writer, send };
    }

    test("sends mapped and ordinary chunks in order, and maps nothing", async () => {
      const mapFile = vi.fn();
      const { file, map } = await openFile(floodBytes, () => ({ mapFile }));
      const { peer, writer, send } = await connectTls();
      const [head, large] = [Buffer.from("head"), content.subarray(7, 1_000_000)];
      void send(head, map(5, 600_000), head, map(4_097, 70_000).subarray(3), large);
      void send(head);
      void send(map(0, 262_144));
      writer.end(true);
      const parts = [head, content.subarray(5, 600_005), head, content.subarray(4_100, 74_097), large, head];
      expect((await buffer(peer)).equals(Buffer.concat([...parts, content.subarray(0, 262_144)]))).toBe(true);
      expect(mapFile).not.toHaveBeenCalled();
      await file.close();
    });

    test("a stalled reader keeps no closed file open, and later gets the right bytes", async () => {
      const { file, map, references } = await openFile(floodBytes);
      const { peer, writer, send } = await connectTls();
      void send(map(0, floodBytes));
      await file.close();
      expect(references()).toBe(0);
      writer.end(true);
      expect((await buffer(peer)).equals(content)).toBe(true);
    });

    test("a file that another process truncates closes the socket", async () => {
      const { path, file, map } = await openFile(100_000);
      const { socket, send } = await connectTls();
      const view = map(0, 100_000);
      truncateSync(path, 50_000);
      await send(view);
      expect({ isDestroyed: socket.destroyed, bytes: socket.bytesWritten }).toEqual({ isDestroyed: true, bytes: 0 });
      await file.close();
    });

    test("slow turns of the event loop get larger pieces, and the writes behind them leave together", async () => {
      const { socket, peer, writer, send } = await connectTls();
      const write = vi.spyOn(socket, "write");
      let nowMs = 0;
      const slow = vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 10));
      onTestFinished(() => slow.mockRestore());
      const received = buffer(peer);
      const lengths = [1, 2, 4, 8, 16, 16].map((count) => count * 262_144);
      const large = content.subarray(0, 47 * 262_144);
      void send(large);
      const behind = [1, 2, 3].map((byte) => send(Uint8Array.of(byte)));
      await behind[0];
      expect(write.mock.calls.map(([chunk]) => chunk.length)).toEqual([...lengths, 1, 1, 1]);
      writer.end(true);
      expect((await received).equals(Buffer.concat([large, Uint8Array.of(1, 2, 3)]))).toBe(true);
    });

    test("a reset in the middle of a write completes it", async () => {
      const { file, map, references } = await openFile(floodBytes);
      const { peer, send } = await connectTls();
      const sent = send(map(0, floodBytes));
      peer.once("data", () => peer.destroy());
      await sent;
      await file.close();
      expect(references()).toBe(0);
    });
  });
});

test.runIf(missingSystemCalls() === undefined)(
  "a mapping that cannot be removed switches to the portable path",
  async () => {
    const { file, map, dataPath } = await openFile(100_000, () => ({ mapZeros: failing("mmap", "ENOMEM") }));
    const held = map(0, 50_000);
    release(map(50_000, 50_000));
    await file.close();
    release(held);
    expect([dataPath.name, dataPath.portableReason]).toEqual(["portable", "mmap failed with ENOMEM"]);
  },
);

describe.skipIf(missingSystemCalls() !== undefined)("calls that skip the thread pool", () => {
  test.each([0, 10, 40])("a small read is complete if the page cache gives %i of its 40 bytes", async (cachedBytes) => {
    const { file } = await openFile(100, ({ readCached }) => ({
      readCached: (descriptor, into, position) => readCached(descriptor, into.subarray(0, cachedBytes), position),
    }));
    const into = Buffer.alloc(40);
    expect(await file.read(into, 7)).toBe(40);
    expect(into).toEqual(content.subarray(7, 47));
    await file.close();
  });

  test("an allocated range takes disk space", async ({ skip }) => {
    const { path, file, dataPath } = await openFile(0);
    const writable = await nodeDisk(dirname(path), dataPath).open("file", "write");
    const isAllocated = writable.tryAllocate!(0, 1_048_576);
    await Promise.all([file.close(), writable.close()]);
    skip(!isAllocated, "the file system lacks fallocate");
    expect(writable.size).toBe(1_048_576);
    expect(statSync(path).blocks * 512).toBeGreaterThanOrEqual(1_048_576);
  });
});
