// Fails when the pinned Node drops something unsupported that Varve uses, which a fallback would hide.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync, readSync } from "node:fs";
import { connect as connectHttp2, performServerHandshake, type ServerHttp2Stream } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer } from "node:tls";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { serverWithPartialTrust } from "../src/node/unsupported/partial-trust.ts";
import { canFreeReadBuffers, ReadBuffers } from "../src/node/unsupported/read-buffers.ts";
import { descriptorOf, directReads, writeQueueBytes } from "../src/node/unsupported/socket-handle.ts";
import { disabledBy, internalNames, internalsVariable } from "../src/node/unsupported/switch.ts";
import { loadSystemCalls } from "../src/node/unsupported/system-calls.ts";
import { knowsTcpSockets } from "../src/node/unsupported/tls-parent.ts";
import { maySetFlags, v8Flags } from "../src/node/unsupported/v8-flags.ts";
import { lockByExclusiveOpen } from "../src/node/unsupported/windows-lock.ts";
import { YoungPadding } from "../src/node/unsupported/young-padding.ts";
import { hasZlibPieces } from "../src/node/unsupported/zlib-pieces.ts";
import { socketPair } from "./socket-pair.ts";

const isSwitchedOff = process.env[internalsVariable] === "true";
const isNativePlatform = process.platform === "linux" && !process.env.NODE_OPTIONS?.includes("--no-experimental-ffi");

test.each([
  [undefined, []],
  ["false", []],
  ["true", internalNames],
  ["pretenuring,heap-growth", ["pretenuring", "heap-growth"]],
  ["pretenuring,heap-grwth", internalNames],
])("the switch's value %s", (value, names) => {
  expect(disabledBy(value)).toEqual(names);
});

test(`each probe ${isSwitchedOff ? "fails with the switch" : "passes on the pinned Node"}`, async () => {
  const { socket } = await socketPair(false);
  const padding = new YoungPadding();
  padding.consumed(2 ** 26, 0);
  const probes = {
    directReads: directReads(socket, () => new Uint8Array(1), Boolean) !== undefined,
    flags: maySetFlags("heap-growth"),
    readBuffers: canFreeReadBuffers(),
    tlsParent: knowsTcpSockets(),
    writeQueue: writeQueueBytes(socket) === 0,
    youngPadding: padding.youngBytes > 0,
    zlibPieces: hasZlibPieces(),
  };
  expect(probes).toEqual(Object.fromEntries(Object.keys(probes).map((name) => [name, !isSwitchedOff])));
});

// Every ordinary run would skip this test, and CI counts a skip as a failure.
if (isSwitchedOff)
  test("the switch hides descriptors and system calls", async () => {
    expect(descriptorOf((await socketPair(false)).socket)).toBeUndefined();
    expect(loadSystemCalls).toThrow(internalsVariable);
  });

test.skipIf(process.platform === "win32")("the Windows lock notices that its flag is ignored", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "varve-unsupported-"));
  expect(await lockByExclusiveOpen(join(directory.path, ".lock"))).toBe("unavailable");
});

describe.skipIf(isSwitchedOff)("the pinned Node", () => {
  test("has each V8 flag", async () => {
    // Node exits with an error for a flag that V8 lacks.
    const { stdout } = await promisify(execFile)(process.execPath, [...Object.values(v8Flags), "--print", "typeof gc"]);
    expect(stdout).toBe("function\n");
  });

  test.runIf(isNativePlatform)("makes system calls through node:ffi", () => {
    expect([4_096, 16_384, 65_536]).toContain(loadSystemCalls().pageBytes);
  });

  test.skipIf(process.platform === "win32")("shows a socket's descriptor", async () => {
    const { socket } = await socketPair(false);
    // Only an open socket without input fails in this way.
    expect(() => readSync(descriptorOf(socket)!, new Uint8Array(1))).toThrow("EAGAIN");
  });

  test("shows the rest of a blocked write", async () => {
    const { socket } = await socketPair(false);
    socket.write(new Uint8Array(33_554_432));
    expect(writeQueueBytes(socket)).toBeGreaterThan(0);
    expect(writeQueueBytes(socket)).toBeLessThan(socket.writableLength);
  });

  test("lets a server's context trust a partial chain", () => {
    // Only the fallback parses the CA.
    const ca = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";
    expect(serverWithPartialTrust({}, ca)).toBeInstanceOf(createServer().constructor);
  });

  test("is done with an HTTP/2 read buffer once it uses the next", async () => {
    const { socket, peer } = await socketPair(false);
    const server = performServerHandshake(socket).on("error", () => {});
    const client = connectHttp2("http://127.0.0.1", { createConnection: () => peer }).on("error", () => {});
    const sent = Buffer.alloc(500_000, "varve");
    client
      .request({ ":method": "POST" })
      .on("error", () => {})
      .end(sent);
    const [buffers, copies] = [new Set<ArrayBuffer>(), [] as Buffer[]];
    server.on("stream", (stream: ServerHttp2Stream) => {
      new ReadBuffers().watch(stream.on("error", () => {}));
      stream.on("end", () => server.emit("received"));
      stream.on("data", (chunk: Buffer<ArrayBuffer>) => {
        buffers.add(chunk.buffer);
        copies.push(Buffer.from(chunk));
      });
    });
    await once(server, "received");
    expect(Buffer.concat(copies).equals(sent)).toBe(true);
    expect([...buffers].some((buffer) => buffer.detached)).toBe(true);
  });
});
