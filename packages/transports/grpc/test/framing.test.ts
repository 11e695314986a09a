// Varve's own HTTP/2 framing, frame by frame: which connections get it, and how it treats bad peers.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type IncomingStream, type ListenOptions, type StreamStatus, splitAddress } from "@varve/runtime";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import {
  clientPreface,
  frameFlags,
  frameTypes,
  int31Max,
  int32Payload,
  payloadBytesDefault,
  payloadBytesMax,
  settingIds,
} from "../src/node/framing/frames.ts";
import { FramedServerSession } from "../src/node/framing/server-session.ts";
import { http2Network } from "../src/node/http2/network.ts";
import { errorCodes } from "../src/node/session.ts";
import { clientTls, issue, server, serverTls } from "./certificates.ts";
import {
  connectRaw,
  headersFrame,
  openingBytes,
  parseFrames,
  prefixed,
  type RawFrame,
  rawFrame,
  requestHeaders,
  settingsFrame,
} from "./raw-http2.ts";
import { Relay } from "./tcp-relay.ts";

const method = "/varve.test.Test/Call";
const { data, headers, ping, reset, goAway, windowUpdate, continuation } = frameTypes;
const request = (streamId: number, flags = 0) => headersFrame(streamId, requestHeaders(method), flags);
const material = await issue(server);
const waitFor = <Value>(check: () => Value) => vi.waitFor(check, { interval: 2, timeout: 20_000 });

/** Echoes each message. */
async function listen(options: Partial<ListenOptions> = {}, onStream = (_: IncomingStream) => {}) {
  const limits = { messageBytesMax: 10_000_000, streamsPerConnectionMax: 2 };
  const listener = await http2Network().listen(
    { address: "127.0.0.1:0", methods: [method], bulkMethods: [], ...limits, ...options },
    (stream) => {
      onStream(stream);
      const ended = () => stream.finish({ status: "OK", message: "" });
      return { message: (bytes) => void stream.write(bytes), room() {}, ended, closed() {} };
    },
  );
  onTestFinished(() => listener.close(0));
  return listener;
}

function openStream(address: string, tls?: ReturnType<typeof clientTls>) {
  const connection = http2Network().connect(address, { messageBytesMax: 10_000_000, tls });
  onTestFinished(() => connection.close());
  const lengths: number[] = [];
  const { promise: closed, resolve } = Promise.withResolvers<StreamStatus>();
  const message = (bytes: Uint8Array) => void lengths.push(bytes.length);
  return { stream: connection.open(method, { message, room() {}, ended() {}, closed: resolve }), lengths, closed };
}

/** One end of a connection, driven by hand. */
function rawEnd(socket: Socket, prefaceBytes = 0) {
  const chunks: Buffer[] = [];
  socket.on("error", () => {}).on("data", (chunk: Buffer) => chunks.push(chunk));
  onTestFinished(() => void socket.destroy());
  const frames = (type: number): RawFrame[] =>
    parseFrames(Buffer.concat(chunks).subarray(prefaceBytes)).filter((frame) => frame.type === type);
  const send = (...parts: Uint8Array[]) => socket.write(Buffer.concat(parts));
  const closed = new Promise((resolve) => socket.on("close", resolve));
  /** Resolves when the other end has handled everything so far. */
  async function settle(): Promise<void> {
    for (let round = 0; round < 2; round++) {
      const count = frames(ping).length;
      send(rawFrame(ping, 0, 0, Buffer.alloc(8)));
      await waitFor(() => expect(frames(ping).length).toBeGreaterThan(count));
    }
  }
  return { frames, send, settle, closed };
}

function rawClient(address: string) {
  const client = rawEnd(connect({ ...splitAddress(address), noDelay: true }));
  client.send(openingBytes("Varve's framing"));
  return client;
}

const bytesOf = (frames: readonly RawFrame[]) => frames.reduce((bytes, { payload }) => bytes + payload.length, 0);

describe("the choice of framing", () => {
  /** The streams that Varve's framing has received on a listener. */
  function countFramedStreams(): () => number {
    const spy = vi.spyOn(FramedServerSession.prototype, "headers");
    onTestFinished(() => spy.mockRestore());
    return () => spy.mock.calls.length;
  }

  test.each([
    ["plaintext", undefined, undefined],
    ["TLS", serverTls(material), clientTls()],
    ["plaintext on a TLS port", serverTls(material, { allowPlaintext: true }), undefined],
  ])("the data client gets Varve's framing over %s", async (_, tls, connectingTls) => {
    const framedStreams = countFramedStreams();
    const { stream, closed } = openStream((await listen({ tls })).address, connectingTls);
    stream.end();
    expect((await closed).status).toBe("OK");
    expect(framedStreams()).toBe(1);
  });

  test.each([
    ["node:http2", payloadBytesDefault],
    ["Varve's framing", payloadBytesMax],
  ] as const)("a raw client can choose %s, and a relay can override its choice", async (framing, frameBytesMax) => {
    const { address } = await listen();
    const relay = new Relay(framing);
    onTestFinished(() => relay.close());
    const other = framing === "node:http2" ? "Varve's framing" : "node:http2";
    for (const session of [connectRaw(framing, address), connectRaw(other, await relay.route(address))]) {
      onTestFinished(() => session.destroy());
      await waitFor(() => expect(session.pendingSettingsAck || session.connecting).toBe(false));
      expect(session.remoteSettings.maxFrameSize).toBe(frameBytesMax);
    }
  });
});

describe("the server", () => {
  const unfinishedHeaders = rawFrame(headers, 0, 1, [0x83]);
  const filler = rawFrame(continuation, 0, 1, Buffer.alloc(16_000));
  const { protocol, frameSize, flowControl, streamClosed, compression, enhanceYourCalm } = errorCodes;

  test.each([
    ["data on an idle stream", protocol, [rawFrame(data, 0, 1, [1])]],
    ["data on stream 0", protocol, [rawFrame(data, 0, 0, [1])]],
    ["an even stream id", protocol, [request(2)]],
    ["repeated headers", protocol, [request(1), request(1)]],
    ["data after the end", streamClosed, [request(1, frameFlags.endStream), rawFrame(data, 0, 1, [1])]],
    ["too much padding", protocol, [request(1), rawFrame(data, frameFlags.padded, 1, [2, 0])]],
    ["a frame inside a header block", protocol, [unfinishedHeaders, rawFrame(99, 0, 1)]],
    ["a stray CONTINUATION", protocol, [filler]],
    ["an endless header block", enhanceYourCalm, [unfinishedHeaders, ...Array(5).fill(filler)]],
    ["a huge control frame", frameSize, [rawFrame(goAway, 0, 0, Buffer.alloc(70_000)).subarray(0, 9)]],
    ["an undecodable header", compression, [rawFrame(headers, frameFlags.endHeaders, 1, [0xbe])]],
    ["a pushed stream", protocol, [request(1), rawFrame(frameTypes.pushPromise, 0, 1, Buffer.alloc(4))]],
    ["a short ping", frameSize, [rawFrame(ping, 0, 0, [1])]],
    ["an empty window update", protocol, [rawFrame(windowUpdate, 0, 0, int32Payload(0))]],
    ["a window above 31 bits", flowControl, [rawFrame(windowUpdate, 0, 0, int32Payload(int31Max))]],
    ["a frame size of 1", protocol, [settingsFrame([settingIds.payloadBytesMax, 1])]],
    ["a flood of pings", enhanceYourCalm, Array(1_500).fill(rawFrame(ping, 0, 0, Buffer.alloc(8)))],
    ["a flood of settings", enhanceYourCalm, Array(1_500).fill(settingsFrame())],
  ])("ends the connection after %s", async (_, errorCode, frames) => {
    const client = rawClient((await listen()).address);
    client.send(...frames);
    await client.closed;
    expect(client.frames(goAway).map(({ payload }) => payload.readUInt32BE(4))).toEqual([errorCode]);
  });

  test("sends only what the client's windows allow, also when a setting makes one negative", async () => {
    const client = rawClient((await listen()).address);
    const setWindow = (bytes: number) => settingsFrame([settingIds.initialWindow, bytes]);
    const sentAfter = async (...frames: Buffer[]): Promise<number> => {
      client.send(...frames);
      await client.settle();
      return bytesOf(client.frames(data));
    };
    expect(await sentAfter(setWindow(100), request(1), rawFrame(data, 0, 1, prefixed(Buffer.alloc(995))))).toBe(100);
    expect(await sentAfter(setWindow(0), rawFrame(windowUpdate, 0, 1, int32Payload(100)))).toBe(100);
    expect(await sentAfter(setWindow(50))).toBe(150);
    expect(await sentAfter(rawFrame(windowUpdate, 0, 1, int32Payload(10_000)))).toBe(1_000);
  });

  test("withholds a paused stream's credit until it resumes, but not the connection's", async () => {
    const streams: IncomingStream[] = [];
    const listener = await listen({}, (stream) => streams.push(stream) && stream.pause());
    const client = rawClient(listener.address);
    const credited = () => new Set(client.frames(windowUpdate).map(({ streamId }) => streamId));
    client.send(request(1), rawFrame(data, 0, 1, prefixed(Buffer.alloc(60_000))));
    await client.settle();
    expect(credited()).toEqual(new Set([0]));
    streams[0]!.resume();
    await client.settle();
    expect(credited()).toEqual(new Set([0, 1]));
  });

  test("disconnects a client that overruns a paused stream's window", async () => {
    const client = rawClient((await listen({}, (stream) => stream.pause())).address);
    client.send(request(1), rawFrame(data, 0, 1, Buffer.alloc(65_535)));
    await client.settle();
    client.send(rawFrame(data, 0, 1, [0]));
    await client.closed;
    expect(client.frames(goAway)[0]!.payload.readUInt32BE(4)).toBe(flowControl);
  });

  test("refuses a stream above its limit, and returns the credit of that stream's data", async () => {
    const client = rawClient((await listen()).address);
    client.send(request(1), request(3), request(5), rawFrame(data, 0, 5, Buffer.alloc(60_000)));
    await client.settle();
    const refusal = { streamId: 5, payload: Buffer.from(int32Payload(errorCodes.refusedStream)) };
    expect(client.frames(reset)).toMatchObject([refusal]);
    expect(client.frames(windowUpdate)).toMatchObject([{ streamId: 0 }]);
  });

  test("while draining, ignores a stream that crossed its GOAWAY and finishes an earlier one", async () => {
    const listener = await listen();
    const client = rawClient(listener.address);
    client.send(request(1));
    await client.settle();
    const drained = listener.close(60_000);
    client.send(request(3), rawFrame(data, 0, 3, [0]), rawFrame(data, frameFlags.endStream, 1));
    await drained;
    expect(client.frames(goAway)).toMatchObject([{ payload: Buffer.from(int32Payload(1, errorCodes.none)) }]);
    expect(client.frames(headers)).toMatchObject([{ streamId: 1 }]);
  });
});

describe("the client", () => {
  const response = headersFrame(1, { ":status": "200" });
  const trailers = headersFrame(1, { "grpc-status": "0" }, frameFlags.endStream);

  async function callRawServer() {
    const listener = createServer({ noDelay: true });
    await once(listener.listen(0, "127.0.0.1"), "listening");
    const call = openStream(`127.0.0.1:${(listener.address() as AddressInfo).port}`);
    const [socket] = (await once(listener, "connection")) as [Socket];
    listener.close();
    return { ...call, socket, peer: rawEnd(socket, clientPreface.length) };
  }

  test("sends a large message as one frame if the server allows it", async () => {
    const { stream, peer } = await callRawServer();
    const limits = settingsFrame([settingIds.payloadBytesMax, 2_000_000], [settingIds.initialWindow, 2_000_000]);
    peer.send(limits, rawFrame(windowUpdate, 0, 0, int32Payload(2_000_000)));
    await peer.settle();
    stream.write(new Uint8Array(1_000_000));
    await peer.settle();
    expect(peer.frames(data).map(({ payload }) => payload.length)).toEqual([1_000_005]);
  });

  test("a paused stream keeps a complete response through a reset and the connection's close", async () => {
    const { stream, lengths, closed, socket, peer } = await callRawServer();
    stream.pause();
    const messages = rawFrame(data, 0, 1, Buffer.concat([prefixed(Buffer.alloc(3)), prefixed(Buffer.alloc(99_000))]));
    peer.send(settingsFrame(), response, messages, trailers, rawFrame(reset, 0, 1, int32Payload(errorCodes.none)));
    socket.end();
    await peer.closed;
    stream.resume();
    expect((await closed).status).toBe("OK");
    expect(lengths).toEqual([3, 99_000]);
  });

  test("a stream survives the first of a proxy's two GOAWAY frames, and an interim response", async () => {
    const { closed, peer } = await callRawServer();
    const [warning, final] = [int31Max, 1].map((lastId) => rawFrame(goAway, 0, 0, int32Payload(lastId, 0)));
    peer.send(settingsFrame(), warning!, headersFrame(1, { ":status": "100" }), final!, response, trailers);
    expect((await closed).status).toBe("OK");
  });

  test.each([
    ["401", "UNAUTHENTICATED"],
    ["403", "PERMISSION_DENIED"],
    ["404", "UNIMPLEMENTED"],
    ["503", "UNAVAILABLE"],
  ])("a proxy's HTTP status %s ends a stream with %s", async (code, status) => {
    const { closed, peer } = await callRawServer();
    peer.send(settingsFrame(), headersFrame(1, { ":status": code }, frameFlags.endStream));
    expect(await closed).toEqual({ status, message: `the server responded with HTTP status ${code}` });
  });

  test.each([
    ["a GOAWAY that excludes it", [settingsFrame(), rawFrame(goAway, 0, 0, int32Payload(0, 0))], /error code 7/],
    ["a GOAWAY with an error", [settingsFrame(), rawFrame(goAway, 0, 0, int32Payload(1, 11))], /error code 11/],
    ["HTTP/1.1", [Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n")], /^the connection failed: Protocol error/],
  ])("a stream is UNAVAILABLE after %s", async (_, frames, message) => {
    const { closed, peer } = await callRawServer();
    peer.send(...frames);
    expect(await closed).toMatchObject({ status: "UNAVAILABLE", message: expect.stringMatching(message) });
  });
});
