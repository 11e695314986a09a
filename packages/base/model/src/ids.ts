// Topic, partition and node ids, and Kafka's 22-character text form of a UUID.

declare const topicIdBrand: unique symbol;

/** A topic's unique id: 16 bytes as 22 base64url characters. A recreated topic gets a new id. */
export type TopicId = string & { readonly [topicIdBrand]: true };

/** A broker or controller id, 0 to 2^31 - 1. */
export type NodeId = number;

export interface PartitionId {
  readonly topicId: TopicId;
  readonly partition: number;
}

/** The key of a partition in maps and on disk: `<topic id>-<partition>`. */
export function partitionKey(id: PartitionId): string {
  return `${id.topicId}-${id.partition}`;
}

/**
 * A set of partitions, for finding duplicates. It is faster than a set of string keys, which must be built and
 * hashed.
 */
export class SeenPartitions {
  readonly #byTopic = new Map<TopicId, Set<number>>();

  /**
   * Adds a partition to the set.
   * @returns false if it was already there.
   */
  add({ topicId, partition }: PartitionId): boolean {
    const seen = this.#byTopic.get(topicId);
    if (seen?.has(partition)) return false;
    if (seen === undefined) this.#byTopic.set(topicId, new Set<number>().add(partition));
    else seen.add(partition);
    return true;
  }
}

const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const digitOf: ReadonlyMap<number, number> = new Map(
  [...alphabet].map((letter, digit) => [letter.charCodeAt(0), digit]),
);
/** A reused buffer for the characters of a UUID's text. Concatenation would allocate a string per character. */
const letters: number[] = [];

/** 16 bytes → 22 characters of unpadded base64url, as Kafka prints a UUID. @throws {RangeError} on another length. */
export function uuidToText(bytes: Uint8Array): string {
  if (bytes.length !== 16) throw new RangeError(`a UUID has 16 bytes, not ${bytes.length}`);
  for (let index = 0; index < 22; index++) {
    const bit = 6 * index;
    const pair = (bytes[bit >> 3]! << 8) | (bytes[(bit >> 3) + 1] ?? 0);
    letters[index] = alphabet.charCodeAt((pair >> (10 - (bit & 7))) & 63);
  }
  return String.fromCharCode.apply(undefined, letters);
}

/**
 * The inverse of `uuidToText`. Writes into `bytes` from `start`, by default into a new array.
 * @throws {RangeError} when the text is not 22 characters of base64url for 16 bytes.
 */
export function uuidFromText(text: string, bytes: Uint8Array = new Uint8Array(16), start = 0): Uint8Array {
  if (text.length !== 22) throw new RangeError(`a UUID has 22 characters, not ${text.length}`);
  let bits = 0;
  let bitCount = 0;
  for (let index = 0, at = start; index < 22; index++) {
    const digit = digitOf.get(text.charCodeAt(index));
    if (digit === undefined)
      throw new RangeError(`"${String.fromCodePoint(text.codePointAt(index)!)}" is not a character of base64url`);
    bits = ((bits & 0xffff) << 6) | digit;
    bitCount += 6;
    if (bitCount >= 8) {
      bitCount -= 8;
      bytes[at++] = (bits >> bitCount) & 0xff;
    }
  }
  if ((bits & 0xf) !== 0) throw new RangeError(`"${text}" has non-zero bits after its 16 bytes`);
  return bytes;
}

/**
 * Validates text as a topic id.
 * @throws {RangeError} unless it is 22 base64url characters that encode 16 bytes.
 */
export function toTopicId(text: string): TopicId {
  uuidFromText(text);
  return text as TopicId;
}
