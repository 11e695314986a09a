// The value of the queue setting `share.paused.keys`: a JSON object with the end of each key's pause.

import { ClusterError } from "../errors.ts";
import { parseJsonObject } from "../json.ts";
import { encodeUtf8 } from "../text.ts";

/** The longest value of `share.paused.keys` in UTF-8. It fits a string of Kafka's protocol. */
export const pausedKeysBytesMax = 32_000;

/**
 * Maps each paused record key of a queue to the end of its pause, in Unix milliseconds. Infinity lasts until the
 * key is resumed.
 */
export type PausedKeys = Map<string, number>;

/**
 * Parses the queue setting `share.paused.keys`, including the pauses that are over.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function parsePausedKeys(text: string): PausedKeys {
  if (text === "") return new Map();
  if (encodeUtf8(text).length > pausedKeysBytesMax) {
    const problem = `a queue's paused keys can take at most ${pausedKeysBytesMax} bytes`;
    throw new ClusterError("INVALID_CONFIG", `${problem}; resume some keys, or pause the whole queue`);
  }
  const entries = entriesOf(text);
  if (!entries?.every(([, untilMs]) => untilMs === null || Number.isSafeInteger(untilMs)))
    throw new ClusterError(
      "INVALID_CONFIG",
      "share.paused.keys is a JSON object with a Unix time in ms, or null, for each key",
    );
  return new Map(entries.map(([key, untilMs]) => [key, (untilMs as number | null) ?? Number.POSITIVE_INFINITY]));
}

/**
 * Formats the queue setting `share.paused.keys` from the pauses that last beyond `nowMs`. The text is empty if
 * there are none.
 */
export function printPausedKeys(keys: PausedKeys, nowMs: number): string {
  const lasting = [...keys].filter(([, untilMs]) => untilMs > nowMs);
  // JSON writes Infinity as null.
  return lasting.length === 0 ? "" : JSON.stringify(Object.fromEntries(lasting));
}

function entriesOf(text: string): [string, unknown][] | undefined {
  const parsed = text.startsWith("{") ? parseJsonObject(text) : undefined;
  return parsed && Object.entries(parsed);
}
