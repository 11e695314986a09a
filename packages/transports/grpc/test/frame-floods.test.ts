// Both of the listener's framings end a connection that floods it with frames that do no work.

import { connect } from "node:net";
import { splitAddress } from "@varve/runtime";
import { describe, expect, onTestFinished, test } from "vitest";
import { frameFlags, frameTypes, int32Payload } from "../src/node/framing/frames.ts";
import { http2Network } from "../src/node/http2/network.ts";
import { errorCodes } from "../src/node/session.ts";
import {
  type Framing,
  framings,
  headersFrame,
  openingBytes,
  parseFrames,
  rawFrame,
  requestHeaders,
  settingsFrame,
} from "./raw-http2.ts";

const method = "/varve.test.Test/Call";
const { data, headers, continuation, priority, ping, reset, settings, goAway } = frameTypes;
const request = (streamId: number) => headersFrame(streamId, requestHeaders(method));
const cancel = (streamId: number) => rawFrame(reset, 0, streamId, int32Payload(errorCodes.cancel));
const repeated = (frame: Buffer, count = 50_000) => Buffer.alloc(frame.length * count, frame);

/** Sends the frames and then a ping. The connection has survived them if the ping gets its ack. */
async function outcomeOf(framing: Framing, frames: readonly Buffer[]): Promise<"open" | "ended"> {
  const listener = await http2Network().listen(
    { address: "127.0.0.1:0", methods: [method], bulkMethods: [], messageBytesMax: 100, streamsPerConnectionMax: 100 },
    () => ({ message() {}, room() {}, ended() {}, closed() {} }),
  );
  const socket = connect(splitAddress(listener.address)).on("error", () => {});
  onTestFinished(() => {
    socket.destroy();
    return listener.close(0);
  });
  socket.write(Buffer.concat([openingBytes(framing), ...frames, rawFrame(ping, 0, 0, Buffer.alloc(8))]));
  const chunks: Buffer[] = [];
  return new Promise((resolve) => {
    socket.on("close", () => resolve("ended"));
    socket.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      for (const { type, flags, payload } of parseFrames(Buffer.concat(chunks))) {
        if (type === goAway && payload.readUInt32BE(4) !== errorCodes.none) resolve("ended");
        if (type === ping && flags === frameFlags.ack) resolve("open");
      }
    });
  });
}

describe.each(framings)("%s", (framing) => {
  const unfinishedRequest = rawFrame(headers, 0, 1, request(1).subarray(9));
  const continuations = (count: number) => [
    unfinishedRequest,
    repeated(rawFrame(continuation, 0, 1), count - 1),
    rawFrame(continuation, frameFlags.endHeaders, 1),
  ];

  test.each([
    ["nine CONTINUATION frames", continuations(9)],
    ["empty DATA frames", [request(1), repeated(rawFrame(data, 0, 1))]],
    ["PRIORITY frames", [repeated(rawFrame(priority, 0, 1, Buffer.alloc(5)))]],
    ["frames of an unknown type", [repeated(rawFrame(99, 0, 0))]],
    ["acks of settings that were never sent", [repeated(rawFrame(settings, frameFlags.ack, 0))]],
    ["acks of pings that were never sent", [repeated(rawFrame(ping, frameFlags.ack, 0, Buffer.alloc(8)))]],
    ["resets of a closed stream", [request(1), repeated(cancel(1))]],
    ["headers on a closed stream", [request(1), cancel(1), repeated(request(1))]],
    ["33 settings in one frame", [settingsFrame(...Array(33).fill([99, 1]))]],
  ])("ends the connection after %s", async (_, frames) => {
    expect(await outcomeOf(framing, frames)).toBe("ended");
  });

  test("accepts eight CONTINUATION frames", async () => {
    expect(await outcomeOf(framing, continuations(8))).toBe("open");
  });

  test("accepts an empty DATA frame and a late reset with each of many calls", async () => {
    const ids = Array.from({ length: 3_000 }, (_, at) => 2 * at + 1);
    const calls = ids.flatMap((id) => [request(id), rawFrame(data, frameFlags.endStream, id), cancel(id), cancel(id)]);
    expect(await outcomeOf(framing, calls)).toBe("open");
  });
});
