// Draws the bytes that a peer sends in the framing's fuzz test: valid sessions, and corrupted ones.

import type { Random } from "@varve/sim";
import { frameFlags, frameTypes, int31Max, int32Payload, settingIds } from "../src/node/framing/frames.ts";
import { encodeHeaders } from "../src/node/framing/hpack.ts";
import type { Headers } from "../src/node/session.ts";
import { continuationsMax } from "../src/node/settings.ts";
import { prefixed, rawFrame, settingsFrame } from "./raw-http2.ts";

export function drawBytes(random: Random, length: number): Buffer {
  return Buffer.alloc(
    length,
    Uint8Array.from({ length: 251 }, () => random.below(256)),
  );
}

/** Parts of very different sizes. */
export function split(random: Random, bytes: Buffer): Buffer[] {
  const parts: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += parts.at(-1)!.length)
    parts.push(bytes.subarray(at, at + random.integer(1, random.pick([3, 20, 2_000, 100_000]))));
  return parts;
}

export interface StreamScript {
  readonly id: number;
  readonly headers: Headers;
  readonly messages: readonly Buffer[];
  readonly trailers?: Headers;
}

/** Valid frames that interleave the streams and end each. With padding they take at most 1.25 times the messages. */
export function drawSession(random: Random, scripts: readonly StreamScript[]): Buffer[] {
  const frames = scripts.flatMap(({ id, headers }) => drawHeaders(random, id, headers, false));
  const queues = scripts.map((script) => drawBody(random, script));
  for (let open = queues; open.length > 0; open = open.filter((queue) => queue.length > 0)) {
    frames.push(...random.pick(open).shift()!);
    if (random.chance(0.3)) frames.push(drawHarmless(random, random.pick(scripts).id));
  }
  return frames;
}

/** @returns groups of frames that must stay together. */
function drawBody(random: Random, { id, messages, trailers }: StreamScript): Buffer[][] {
  const groups = split(random, Buffer.concat(messages.map((message) => prefixed(message)))).map((part) => {
    if (part.length < 4 || random.chance(0.8)) return [rawFrame(frameTypes.data, 0, id, part)];
    const padding = random.below(Math.min(256, part.length >> 2));
    return [rawFrame(frameTypes.data, frameFlags.padded, id, padded(part, padding))];
  });
  if (trailers === undefined) return [...groups, [rawFrame(frameTypes.data, frameFlags.endStream, id)]];
  return [...groups, drawHeaders(random, id, trailers, true)];
}

function drawHeaders(random: Random, id: number, headers: Headers, isEnd: boolean): Buffer[] {
  const fragments = split(random, Buffer.from(encodeHeaders(headers)));
  if (fragments.length > continuationsMax) fragments.push(Buffer.concat(fragments.splice(continuationsMax)));
  return fragments.map((fragment, at, all) => {
    let flags = at === all.length - 1 ? frameFlags.endHeaders : 0;
    if (at > 0) return rawFrame(frameTypes.continuation, flags, id, fragment);
    flags |=
      (isEnd ? frameFlags.endStream : 0) | random.pick([0, frameFlags.priority]) | random.pick([0, frameFlags.padded]);
    const payload = flags & frameFlags.priority ? Buffer.concat([Buffer.alloc(5), fragment]) : fragment;
    return rawFrame(
      frameTypes.headers,
      flags,
      id,
      flags & frameFlags.padded ? padded(payload, random.below(9)) : payload,
    );
  });
}

function padded(payload: Buffer, padding: number): Buffer {
  return Buffer.concat([Buffer.of(padding), payload, Buffer.alloc(padding)]);
}

function drawHarmless(random: Random, streamId: number): Buffer {
  return random.pick([
    () => rawFrame(frameTypes.ping, random.below(2), 0, drawBytes(random, 8)),
    () => rawFrame(frameTypes.windowUpdate, 0, random.pick([0, streamId]), int32Payload(random.integer(1, 99_999))),
    () => rawFrame(frameTypes.priority, 0, streamId, Buffer.alloc(5)),
    () => rawFrame(random.integer(10, 255), random.below(256), streamId, drawBytes(random, random.below(40))),
    () => settingsFrame([settingIds.initialWindow, random.pick([0, 1, 5_000, 1_000_000])]),
    () => settingsFrame([settingIds.payloadBytesMax, random.pick([16_384, 1_000_000])]),
  ])();
}

/** Changes, removes, repeats or inserts a few frames. */
export function corrupt(random: Random, valid: readonly Buffer[]): Buffer[] {
  const frames: Buffer[] = valid.map((frame) => Buffer.from(frame));
  const number = () => random.pick([0, 1, 3, 7, 8, 65_536, int31Max, -1]);
  const streamId = () => random.pick([0, 1, 1, 2, 3, 3, 5, 9, int31Max]);
  for (let count = random.integer(1, 4); count > 0 && frames.length > 0; count--) {
    const at = random.below(frames.length);
    const frame = frames[at]!;
    const flip = (bytesMax: number) => {
      frame[random.below(Math.min(frame.length, bytesMax))]! ^= 1 << random.below(8);
    };
    const insert = (inserted: Buffer) => frames.splice(at, 0, inserted);
    random.pick<() => unknown>([
      () => flip(9),
      () => flip(64),
      () => frames.splice(at, 1),
      () => frames.splice(at, 1, frame.subarray(0, random.below(frame.length))),
      () => insert(random.pick(frames)),
      () => insert(rawFrame(frameTypes.reset, 0, streamId(), int32Payload(number()))),
      () => insert(rawFrame(frameTypes.goAway, 0, 0, int32Payload(number(), random.pick([0, number()])))),
      () => insert(rawFrame(frameTypes.windowUpdate, 0, streamId(), int32Payload(number()))),
      () => insert(settingsFrame([random.integer(1, 6), number()])),
      () =>
        insert(rawFrame(frameTypes.headers, frameFlags.endHeaders, streamId(), drawBytes(random, random.below(30)))),
      () => insert(rawFrame(random.below(10), random.below(64), streamId(), drawBytes(random, random.below(12)))),
    ])();
  }
  return frames;
}
