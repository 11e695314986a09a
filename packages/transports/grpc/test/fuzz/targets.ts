// One seed of the parsers' fuzzer. Valid input must be read exactly, and any other may only raise
// `ProtocolError`. Nothing here uses the network or a clock.

import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Random } from "@varve/sim";
import { FramedClientSession } from "../../src/node/framing/client-session.ts";
import { ProtocolError } from "../../src/node/framing/frames.ts";
import { HeaderDecoder, headerBytesMax } from "../../src/node/framing/hpack.ts";
import { FramedServerSession } from "../../src/node/framing/server-session.ts";
import type { Http2Stream } from "../../src/node/session.ts";
import { corrupt, drawBytes, drawSession, split } from "../framing-fuzz-bytes.ts";
import { prefixed, requestHeaders, settingsFrame } from "../raw-http2.ts";
import { BlockSource } from "./header-blocks.ts";

type Side = "server" | "client";
const streamIds = [1, 3, 5];
const request = requestHeaders("/varve.test.Test/Call");

export async function runSeed(seed: number): Promise<void> {
  const random = new Random(seed);
  fuzzHeaders(random);
  await fuzzSession(random, "server");
  await fuzzSession(random, "client");
}

function fuzzHeaders(random: Random): void {
  const source = new BlockSource(random);
  const decoder = new HeaderDecoder();
  const drawn = Array.from({ length: random.integer(1, 12) }, () => source.draw());
  for (const { block, headers } of drawn) assert.deepEqual(decoder.decode(block), headers);
  for (const { block } of drawn) {
    try {
      const text = Object.entries(decoder.decode(mutate(random, block))).join();
      assert(text.length <= headerBytesMax, "the decoded headers exceed their limit");
      assert.doesNotMatch(text, /[\0\r\n]/);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
    }
  }
}

function mutate(random: Random, block: Buffer): Buffer {
  const at = random.below(block.length + 1);
  const inserted = random.pick([
    () => drawBytes(random, random.below(4)),
    () => Buffer.alloc(random.pick([1, 5, 200, 60_000]), random.pick([0, 0x20, 0x7f, 0x80, 0xbe, 0xff])),
    () => block.subarray(random.below(block.length + 1)),
  ])();
  return Buffer.concat([block.subarray(0, at), inserted, block.subarray(at + random.pick([0, 1, 1, block.length]))]);
}

async function fuzzSession(random: Random, side: Side): Promise<void> {
  const scripts = streamIds.map((id) => ({
    id,
    messages: Array.from({ length: random.below(3) }, () => drawBytes(random, random.below(random.pick([9, 8_000])))),
    ...(side === "server" ? { headers: request } : { headers: { ":status": "200" }, trailers: { "grpc-status": "0" } }),
  }));
  const frames = [settingsFrame(), ...drawSession(random, scripts)];
  const streams = scripts.map(({ messages }) => ({
    input: Buffer.concat(messages.map((message) => prefixed(message))),
    ends: 1,
    closes: 1,
  }));
  assert.deepEqual(await play(side, split(random, Buffer.concat(frames))), { error: undefined, streams });
  for (let count = 0; count < 4; count++) {
    const corrupted = corrupt(random, frames);
    if (random.chance(0.1)) {
      const flood = Array(2_000).fill(random.pick(corrupted).subarray(0, 100));
      corrupted.splice(random.below(corrupted.length), 0, ...flood);
    }
    for (const { ends, closes } of (await play(side, split(random, Buffer.concat(corrupted)))).streams) {
      assert(ends <= 1, "a stream ended twice");
      assert.equal(closes, 1);
    }
  }
}

/** Gives a session its input, and then closes its socket. Each stream echoes its data. @returns what the streams saw. */
async function play(side: Side, reads: readonly Buffer[]) {
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() }) as Socket;
  const streams: { input: Buffer; ends: number; closes: number }[] = [];
  const onStream = (stream: Http2Stream): void => {
    const seen = { input: Buffer.alloc(0), ends: 0, closes: 0 };
    streams.push(seen);
    stream.start({
      data(chunk) {
        assert.equal(seen.ends + seen.closes, 0, "data follows the end of its stream");
        seen.input = Buffer.concat([seen.input, chunk]);
        stream.write([Buffer.from(chunk)], () => {});
      },
      ended: () => void seen.ends++,
      closed: () => void seen.closes++,
    });
  };
  const session =
    side === "server"
      ? new FramedServerSession(socket, { streamsMax: streamIds.length, onStream, onReset() {} })
      : new FramedClientSession(socket, () => {});
  if (session instanceof FramedClientSession) for (const _ of streamIds) onStream(session.request(request));
  for (const chunk of reads) {
    if (socket.destroyed) break;
    socket.push(chunk);
    await nextTurn();
  }
  socket.destroy();
  await nextTurn();
  return { error: session.error, streams };
}
