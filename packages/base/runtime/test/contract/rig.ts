// Shared support for contract tests. A rig creates a port, runs a script against it in real or
// virtual time, and always cleans up.

import { type Clock, sleep } from "../../src/clock.ts";

/** Runs `script` against a fresh port and settles with its outcome. */
export type Rig<Port> = (script: (port: Port, clock: Clock) => Promise<void>) => Promise<void>;

/** Guards against hangs; it is not a performance assertion. */
const eventuallyMsMax = 30_000;
const pollMs = 2;
const quietMs = 40;

/**
 * Polls until `holds` returns true.
 * @throws after 30 s on `clock`.
 */
export async function eventually(clock: Clock, what: string, holds: () => boolean): Promise<void> {
  const deadlineMs = clock.monotonicMs() + eventuallyMsMax;
  while (!holds()) {
    if (clock.monotonicMs() > deadlineMs) throw new Error(`timed out after ${eventuallyMsMax} ms: ${what}`);
    await sleep(clock, pollMs);
  }
}

/** Waits briefly before a test asserts that something did not happen. */
export function quietly(clock: Clock): Promise<void> {
  return sleep(clock, quietMs);
}

/** Deterministic pseudo-random bytes. */
export function pattern(length: number, seed = 0): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0, word = seed + 1; at < length; at++) {
    word = (Math.imul(word, 1_103_515_245) + 12_345) | 0;
    bytes[at] = word >>> 16;
  }
  return bytes;
}

/** Replaces `toEqual`, which takes seconds per megabyte. */
export function sameBytes(one: Uint8Array | undefined, other: Uint8Array): boolean {
  return one !== undefined && one.length === other.length && one.every((byte, at) => byte === other[at]);
}
