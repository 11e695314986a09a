// The gRPC layer on HTTP/2, against peers that speak raw HTTP/2.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { constants, createServer, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import type { IncomingStream, StreamEvents, StreamStatus } from "@varve/runtime";
import { describe, expect, onTestFinished, test } from "vitest";
import { http2Network } from "../src/node/http2/network.ts";
import { connectRaw, framings, prefixed } from "./raw-http2.ts";

const method = "/varve.test.Test/Call";
const ok: StreamStatus = { status: "OK", message: "" };
const ignored: StreamEvents = { message() {}, room() {}, ended() {}, closed() {} };

describe.each(framings)("the listener on %s", (framing) => {
  async function serve(onStream = (_: IncomingStream) => {}, address = "127.0.0.1:0", pausedInputBytesMax?: number) {
    const messages: Buffer[] = [];
    const closed = Promise.withResolvers<StreamStatus>();
    const options = {
      address,
      messageBytesMax: 1_000_000,
      streamsPerConnectionMax: 10,
      methods: [method],
      bulkMethods: [],
    };
    const listener = await http2Network({ partialMessageBytesMax: 1_000_000, pausedInputBytesMax }).listen(
      options,
      (stream) => {
        onStream(stream);
        return {
          ...ignored,
          message: (bytes) => messages.push(Buffer.from(bytes)),
          ended: () => stream.finish(ok),
          closed: closed.resolve,
        };
      },
    );
    const session = connectRaw(framing, listener.address);
    onTestFinished(async () => {
      session.destroy();
      await listener.close(0);
    });
    function call(headers = {}) {
      const request = session.request({
        ":method": "POST",
        ":path": method,
        "content-type": "application/grpc",
        ...headers,
      });
      request.on("error", () => {}).resume();
      const status = new Promise((resolve) =>
        request.on("response", (found) => resolve(found["grpc-status"] ?? found[":status"])),
      );
      return { request, status };
    }
    return { messages, closed: closed.promise, call, listener };
  }

  test.each([1, 2, 3, 7, 1_000])("reassembles messages from DATA frames of %i bytes", async (size) => {
    const { messages, call } = await serve();
    const sent = [Buffer.from("a"), Buffer.alloc(0), Buffer.from("0123456789".repeat(30)), Buffer.alloc(0)];
    const bytes = Buffer.concat(sent.map((message) => prefixed(message)));
    const { request, status } = call();
    for (let at = 0; at < bytes.length; at += size)
      await new Promise((resolve) => request.write(bytes.subarray(at, at + size), resolve));
    request.end();
    expect(await status).toBe("0");
    expect(messages).toEqual(sent);
  });

  test("ends the oldest stalled upload when partial messages exceed their memory", async () => {
    const { messages, call } = await serve();
    const message = prefixed(Buffer.alloc(900_000));
    const [stalled, other] = [call(), call()];
    await new Promise((resolve) => stalled.request.write(message.subarray(0, 800_000), resolve));
    other.request.end(Buffer.concat([message, message]));
    expect([await stalled.status, await other.status, messages.length]).toEqual(["14", "0", 2]);
  });

  test("ends the paused stream with the most input when paused streams exceed their memory", async () => {
    const streams: IncomingStream[] = [];
    const { call } = await serve((stream) => streams.push(stream) && stream.pause(), undefined, 50_000);
    const [small, large] = [call(), call()];
    small.request.end(prefixed(Buffer.alloc(20_000)));
    large.request.end(prefixed(Buffer.alloc(40_000)));
    expect(await large.status).toBe("14");
    streams[0]!.resume();
    expect(await small.status).toBe("0");
  });

  test("keeps a paused stream's input intact while other streams of its connection are read", async () => {
    const streams: IncomingStream[] = [];
    const { messages, call } = await serve((stream) => streams.push(stream) === 1 && stream.pause());
    const sent = [randomBytes(100), randomBytes(30_000), randomBytes(500_000)];
    const [paused, busy] = [call(), call()];
    paused.request.end(Buffer.concat([prefixed(sent[0]!), prefixed(sent[1]!)]));
    busy.request.end(prefixed(sent[2]!));
    expect(await busy.status).toBe("0");
    streams[0]!.resume();
    expect(await paused.status).toBe("0");
    expect(messages.map((message) => sent.findIndex((one) => one.equals(message)))).toEqual([2, 0, 1]);
  });

  test("keeps compressed and plain messages in order", async () => {
    const { messages, call } = await serve();
    const { request, status } = call({ "grpc-encoding": "gzip" });
    request.end(
      Buffer.concat([prefixed(gzipSync("one"), 1), prefixed(Buffer.from("two")), prefixed(gzipSync("three"), 1)]),
    );
    expect(await status).toBe("0");
    expect(messages.map(String)).toEqual(["one", "two", "three"]);
  });

  test.each([
    ["a message that inflates past the limit", prefixed(gzipSync(Buffer.alloc(1_000_001)), 1), "8"],
    ["a message that is not gzip", prefixed(Buffer.from("plain"), 1), "13"],
    ["half a message", prefixed(Buffer.alloc(10)).subarray(0, 9), "13"],
    ["half a prefix", Buffer.of(0, 0), "13"],
  ])("rejects %s", async (_, bytes, expected) => {
    const { messages, call } = await serve();
    const { request, status } = call({ "grpc-encoding": "gzip" });
    request.end(bytes);
    expect(await status).toBe(expected);
    expect(messages).toEqual([]);
  });

  test("a request that is not gRPC gets HTTP 415", async () => {
    const { call } = await serve();
    expect(await call({ "content-type": "application/json" }).status).toBe(415);
  });

  test("a call ends at the caller's deadline, and its owner is told", async () => {
    const { call, closed } = await serve();
    expect(await call({ "grpc-timeout": "20m" }).status).toBe("4");
    expect((await closed).status).toBe("DEADLINE_EXCEEDED");
  });

  test("a paused stream closes when the client resets it without an error code", async () => {
    const accepted = Promise.withResolvers<void>();
    const { call, closed } = await serve((stream) => {
      stream.pause();
      accepted.resolve();
    });
    const { request } = call();
    await new Promise((resolve) => request.write(prefixed(Buffer.alloc(10)), resolve));
    await accepted.promise;
    request.close(constants.NGHTTP2_NO_ERROR);
    expect((await closed).status).toBe("CANCELLED");
  });

  test("closing resolves only after aborted streams have closed", async () => {
    const accepted = Promise.withResolvers<void>();
    const { call, closed, listener } = await serve(() => accepted.resolve());
    call();
    await accepted.promise;
    const closing = listener.close(0).then(() => "the listener");
    expect(await Promise.race([closed.then(() => "the stream"), closing])).toBe("the stream");
  });

  test("listens on a host name", async () => {
    const { call } = await serve(undefined, "localhost:0");
    const { request, status } = call();
    request.end();
    expect(await status).toBe("0");
  });
});

describe("a data connection", () => {
  function open(address: string, network = http2Network(), silenceMsMax = 20_000) {
    const connection = network.connect(address, { messageBytesMax: 1_000_000, silenceMsMax });
    onTestFinished(() => connection.close());
    const closed = Promise.withResolvers<StreamStatus>();
    return { stream: connection.open(method, { ...ignored, closed: closed.resolve }), closed: closed.promise };
  }

  async function addressOf(server: ReturnType<typeof createTcpServer>): Promise<string> {
    server.on("connection", (socket) => socket.on("error", () => {}));
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  const rawServer = (onStream: (stream: ServerHttp2Stream) => void) =>
    addressOf(createServer().on("stream", (stream: ServerHttp2Stream) => onStream(stream.on("error", () => {}))));

  test("the caller may change a message as soon as it is written, and recycled blocks corrupt none", async () => {
    const chunks: Buffer[] = [];
    const address = await rawServer((stream) => {
      stream.on("data", (chunk: Buffer) => chunks.push(chunk));
      stream.on("end", () => stream.respond({ ":status": 200, "grpc-status": 0 }, { endStream: true }));
    });
    const { stream, closed } = open(address);
    const expected: Buffer[] = [];
    const bytes = new Uint8Array(200_000);
    for (const [index, length] of [100, 16_384, 65_531, 65_532, 200_000, 131_067, 70_000, 200_000].entries()) {
      bytes.fill(index + 1);
      stream.write([bytes.subarray(0, 10), bytes.subarray(10, length), bytes.subarray(0, 0)]);
      expected.push(prefixed(bytes.subarray(0, length)));
      if (index % 3 === 0) await delay(5);
    }
    stream.end();
    expect(await closed).toEqual(ok);
    expect(Buffer.concat(chunks).equals(Buffer.concat(expected))).toBe(true);
  });

  test.each([
    ["an HTTP error", "UNAVAILABLE", (stream: ServerHttp2Stream) => stream.respond({ ":status": 502 })],
    ["a response without a status", "INTERNAL", (stream: ServerHttp2Stream) => stream.end(prefixed(Buffer.alloc(1)))],
    ["a refused stream", "UNAVAILABLE", (stream: ServerHttp2Stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM)],
    [
      "half a message before an OK status",
      "INTERNAL",
      (stream: ServerHttp2Stream) => {
        stream.respond({ ":status": 200 }, { waitForTrailers: true });
        stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 })).end(Buffer.of(0, 0, 0, 0, 9, 1));
      },
    ],
  ])("%s ends the call with %s", async (_, status, onStream) => {
    expect((await open(await rawServer(onStream)).closed).status).toBe(status);
  });

  test("gives up on a server that accepts but never speaks", async () => {
    const address = await addressOf(createTcpServer((socket) => socket.resume()));
    const { closed } = open(address, http2Network({ connectMsMax: 50 }));
    expect(await closed).toEqual({
      status: "UNAVAILABLE",
      message: "the connection failed: no connection within 50 ms",
    });
  });

  test("drops a server that falls silent", async () => {
    const emptySettings = Buffer.of(0, 0, 0, 4, 0, 0, 0, 0, 0);
    const address = await addressOf(createTcpServer((socket) => socket.resume().write(emptySettings)));
    const { closed } = open(address, http2Network(), 100);
    expect(await closed).toEqual({
      status: "UNAVAILABLE",
      message: "the connection failed: the server was silent for 100 ms",
    });
  });

  test("a malformed address fails the stream instead of throwing", async () => {
    expect((await open("127.0.0.1:99999").closed).status).toBe("UNAVAILABLE");
  });
});
