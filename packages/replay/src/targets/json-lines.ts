// Buffers records as JSON lines, in the format that `varve produce --input json` reads.

import type { ConsumerRecord } from "@varve/client";
import type { OutputTarget } from "../spec.ts";
import type { Sink, Target } from "./target.ts";

const stepCharacters = 2 * 1024 * 1024;
const strictUtf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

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
      const chunks = lines === "" ? [] : [new TextEncoder().encode(lines)];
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
  const pairs = headers.map((header) => [header.key, toField(header.value)]);
  return `${JSON.stringify({ topic, partition, offset, timestamp, key: toField(key), value: toField(value), headers: pairs })}\n`;
}

function toField(bytes: Uint8Array | null): string | { readonly b64: string } | null {
  if (bytes === null) return null;
  try {
    return strictUtf8.decode(bytes);
  } catch {
    let binary = "";
    // Spreading the bytes would step through an iterator, which is several times slower.
    for (let at = 0; at < bytes.length; at += 4096)
      binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + 4096));
    return { b64: btoa(binary) };
  }
}
