// The frame reader reports the same events wherever reads split its input.

import { expect, test } from "vitest";
import { FrameReader } from "../src/node/framing/frame-reader.ts";
import { frameFlags, frameTypes, int32Payload } from "../src/node/framing/frames.ts";
import { rawFrame, settingsFrame } from "./raw-http2.ts";

const { data, headers, continuation, ping, reset, settings } = frameTypes;
const { endHeaders, endStream, padded, priority } = frameFlags;

/** Overwrites each chunk after its read, since the reader only borrows it. */
function eventsOf(chunks: readonly Uint8Array[]): string {
  let events = "";
  const reader = new FrameReader({
    dataStarted(streamId, length) {
      events += `data ${streamId} of ${length}: `;
    },
    data(chunk) {
      events += String.fromCharCode(...chunk);
    },
    dataEnded(isEndOfStream) {
      events += isEndOfStream ? ", end\n" : "\n";
    },
    headers(streamId, fields) {
      events += `headers ${streamId}: ${Object.values(fields)}\n`;
    },
    ignored() {
      events += "ignored\n";
    },
    control(type, _flags, streamId, payload) {
      events += `type ${type} on ${streamId}: ${payload.join("")}\n`;
    },
  });
  for (const chunk of chunks) {
    const borrowed = new Uint8Array(chunk);
    reader.read(borrowed);
    borrowed.fill(255);
  }
  return events;
}

test("any three reads yield the same events", () => {
  const bytes = Buffer.concat([
    settingsFrame([3, 7]),
    rawFrame(headers, padded | priority, 1, [1, 0, 0, 0, 0, 0, 0x83, 0]),
    rawFrame(continuation, endHeaders, 1, [0x84]),
    rawFrame(data, padded, 1, [2, 97, 98, 0, 0]),
    rawFrame(99, 0, 1, [1, 2]),
    rawFrame(data, endStream, 1),
    rawFrame(reset, 0, 1, int32Payload(8)),
    rawFrame(ping, 0, 0, [1, 2, 3, 4, 5, 6, 7, 8]),
  ]);
  const results = new Set<string>();
  for (let first = 0; first < bytes.length; first++)
    for (let second = first; second < bytes.length; second++)
      results.add(eventsOf([bytes.subarray(0, first), bytes.subarray(first, second), bytes.subarray(second)]));
  const expected = [
    `type ${settings} on 0: 030007`,
    "headers 1: POST,/",
    "data 1 of 5: ab",
    "ignored",
    "data 1 of 0: , end",
    `type ${reset} on 1: 0008`,
    `type ${ping} on 0: 12345678`,
  ];
  expect([...results]).toEqual([`${expected.join("\n")}\n`]);
});
