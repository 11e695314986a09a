// Buffers records as JSON lines, in the format that `varve produce --input json` reads.

import type { ConsumerRecord } from "@varve/client";
import { encodeUtf8, jsonFieldOf } from "@varve/model";
import type { OutputTarget } from "../spec.ts";
import type { Sink, Target } from "./target.ts";

const stepCharacters = 2 * 1024 * 1024;

/** Creates a replay sink that buffers records as JSON lines. Each checkpoint has one buffer of lines, or none. */
export function lineSink<State>(
  stateOf: (chunks: readonly Uint8Array[]) => State,
  write: (lines: Uint8Array, state: State) => unknown,
  close: () => Promise<void> = async () => {},
): Sink<State> {
  let lines = "";
  return {
    add(record) {
      lines += toLine(record);
    },
    get isFull() {
      return lines.length >= stepCharacters;
    },
    seal() {
      const chunks = lines === "" ? [] : [encodeUtf8(lines)];
      lines = "";
      return { state: stateOf(chunks), chunks };
    },
    async write({ state, chunks }) {
      for (const chunk of chunks) await write(chunk, state);
    },
    close,
  };
}

export function outputTarget({ output }: OutputTarget): Target<null> {
  return {
    label: "output stream",
    identity: "output",
    plan: async () => ({ guarantee: "at least once", notes: [] }),
    open: async () =>
      lineSink(
        () => null,
        (lines) => output(lines),
      ),
  };
}

function toLine({ topic, partition, offset, timestamp, key, value, headers }: ConsumerRecord): string {
  const pairs = headers.map((header) => [header.key, jsonFieldOf(header.value)]);
  return `${JSON.stringify({ topic, partition, offset, timestamp, key: jsonFieldOf(key), value: jsonFieldOf(value), headers: pairs })}\n`;
}
