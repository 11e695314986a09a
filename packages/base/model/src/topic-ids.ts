// Caches conversions between 16-byte topic ids and their text, to avoid allocating per batch.

import { type TopicId, uuidFromText, uuidToText } from "./ids.ts";

/** The most cached conversions of topic ids, per direction. A miss only costs the conversion. */
export const topicIdsCachedMax = 256;

const idLength = 16;

export class TopicIds {
  readonly #texts = new Array<{ readonly bytes: Uint8Array; readonly text: TopicId } | undefined>(
    topicIdsCachedMax,
  ).fill(undefined);
  readonly #bytes = new Map<TopicId, Uint8Array>();

  /**
   * Converts the topic id in `bytes[begin, end)` to text, without retaining the bytes.
   * @returns undefined unless the range has 16 bytes.
   */
  text(bytes: Uint8Array, begin: number = 0, end: number = bytes.length): TopicId | undefined {
    if (end - begin !== idLength) return undefined;
    // Ids are random, so one byte serves as the hash. Sequential ids differ in the last one.
    const slot = bytes[end - 1]! % topicIdsCachedMax;
    const cached = this.#texts[slot];
    if (cached !== undefined && matchesAt(cached.bytes, bytes, begin)) return cached.text;
    const id = bytes.slice(begin, end);
    const text = uuidToText(id) as TopicId;
    this.#texts[slot] = { bytes: id, text };
    return text;
  }

  /** Converts a topic id to its 16 bytes. The result is shared and must not be modified. */
  bytes(text: TopicId): Uint8Array {
    const cached = this.#bytes.get(text);
    if (cached !== undefined) return cached;
    if (this.#bytes.size >= topicIdsCachedMax) this.#bytes.clear();
    const bytes = uuidFromText(text);
    this.#bytes.set(text, bytes);
    return bytes;
  }
}

function matchesAt(id: Uint8Array, bytes: Uint8Array, begin: number): boolean {
  for (let at = 0; at < idLength; at += 1) if (id[at] !== bytes[begin + at]) return false;
  return true;
}
