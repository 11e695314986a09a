// Frames come out whole however the socket splits them, and wherever it reads them to.

import { isLeased, release, retain } from "@varve/runtime";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { FrameBuffer } from "../src/index.ts";

function frameOf(length, seed) {
  const bytes = Buffer.alloc(4 + length, Uint8Array.of(seed, 1, 2, 3, 4, 5, 6));
  bytes.writeInt32BE(length);
  return bytes;
}

test("any mix of direct reads, copied reads, pauses and growing buffers yields the frames that were sent", async () => {
  const sizes = fc.array(fc.constantFrom(1, 100, 20_000, 65_536, 200_000), { minLength: 1, maxLength: 6 });
  const step = fc.record({
    bytes: fc.constantFrom(3, 5_000, 70_000, 1e6),
    isDirect: fc.boolean(),
    isBusy: fc.boolean(),
    isShortOfMemory: fc.boolean(),
  });
  await fc.assert(
    fc.property(sizes, fc.array(step, { minLength: 1, maxLength: 12 }), (lengths, steps) => {
      const sent = lengths.map(frameOf);
      let unread = new Uint8Array(Buffer.concat(sent));
      const input = new FrameBuffer();
      const received = [];
      let capacity = 0;
      const drain = (isShortOfMemory) => {
        for (let size = input.size(); size !== undefined; size = input.size()) {
          if (input.arrivedBytes > capacity) capacity = isShortOfMemory ? Math.min(size, input.arrivedBytes * 4) : size;
          const frame = input.frame(capacity);
          if (frame === undefined) return;
          received.push(Buffer.from(frame));
          release(frame);
          capacity = 0;
        }
      };
      for (let at = 0; unread.length > 0; at++) {
        const { bytes, isDirect, isBusy, isShortOfMemory } = steps[at % steps.length];
        const target = isDirect ? input.nextBuffer() : undefined;
        const piece = unread.subarray(0, Math.min(bytes + 100 * Math.floor(at / 12), target?.length ?? 1e6));
        unread = unread.subarray(piece.length);
        if (target !== undefined) retain(target);
        target?.set(piece);
        input.push(target?.subarray(0, piece.length) ?? piece);
        if (target !== undefined) release(target);
        if (!isBusy) drain(isShortOfMemory);
      }
      drain(false);
      expect(received.map((frame, at) => frame.equals(sent[at].subarray(4)))).toEqual(sent.map(() => true));
    }),
  );
});

test("the rest of a large frame is read straight into the slab that is returned", () => {
  const input = new FrameBuffer();
  const sent = frameOf(100_000, 9);
  input.push(sent.subarray(0, 1_000));
  expect([input.size(), input.frame()]).toEqual([100_000, undefined]);
  const target = input.nextBuffer();
  target.set(sent.subarray(1_000));
  input.push(target);
  const frame = input.frame();
  expect([frame.buffer === target.buffer, isLeased(frame), sent.subarray(4).equals(frame)]).toEqual([true, true, true]);
});

test("discarding a partial frame releases its slab", () => {
  const input = new FrameBuffer();
  input.push(frameOf(100_000, 9).subarray(0, 1_000));
  input.frame(input.size());
  const target = input.nextBuffer();
  input.discard();
  expect(() => retain(target)).toThrow("after its last release");
});
