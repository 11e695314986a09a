// Topic, partition and node ids, and Kafka's 22-character text form of a UUID.

declare const topicIdBrand: unique symbol;

/** 16 bytes as 22 base64url characters. A recreated topic gets a new id. */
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

const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const digitOf: ReadonlyMap<string, number> = new Map([...alphabet].map((letter, digit) => [letter, digit]));

/** 16 bytes → 22 characters of unpadded base64url, as Kafka prints a UUID. @throws {RangeError} on another length. */
export function uuidToText(bytes: Uint8Array): string {
  if (bytes.length !== 16) throw new RangeError(`a UUID has 16 bytes, not ${bytes.length}`);
  let text = "";
  for (let at = 0; at < 16; at += 3) {
    const [a, b, c] = [bytes[at]!, bytes[at + 1] ?? 0, bytes[at + 2] ?? 0];
    text += alphabet[a >> 2]! + alphabet[((a & 3) << 4) | (b >> 4)]!;
    if (at + 1 < 16) text += alphabet[((b & 15) << 2) | (c >> 6)]! + alphabet[c & 63]!;
  }
  return text;
}

/** The inverse of `uuidToText`. @throws {RangeError} when the text is not 22 characters of base64url for 16 bytes. */
export function uuidFromText(text: string): Uint8Array {
  if (text.length !== 22) throw new RangeError(`a UUID has 22 characters, not ${text.length}`);
  const bytes = new Uint8Array(16);
  let bits = 0;
  let bitCount = 0;
  let at = 0;
  for (const letter of text) {
    const digit = digitOf.get(letter);
    if (digit === undefined) throw new RangeError(`"${letter}" is not a character of base64url`);
    bits = ((bits & 0xffff) << 6) | digit;
    bitCount += 6;
    if (bitCount >= 8) {
      bitCount -= 8;
      bytes[at] = (bits >> bitCount) & 0xff;
      at += 1;
    }
  }
  if ((bits & 0xf) !== 0) throw new RangeError(`"${text}" has non-zero bits after its 16 bytes`);
  return bytes;
}

/** @throws {RangeError} as `uuidFromText`. */
export function toTopicId(text: string): TopicId {
  uuidFromText(text);
  return text as TopicId;
}
