// Estimates the heap that a metadata image takes.

import { emptyImage, type MetadataImage, type SortedMap, type TopicImage } from "@varve/metadata";
import { type Acl, growthPointCount, type User } from "@varve/model";

export const partitionBytes = 400;
const bytesOf = { topic: 800, setting: 150, user: 500, credential: 900, accessKey: 500, acl: 1_500, quota: 400 };
/**
 * The estimated heap per character of a name in the metadata, which is held as a key, in its entity and in an
 * index.
 */
const bytesPerNameCharacter = 3;
/**
 * The estimated heap per character of a setting's value. A long value is a list or a filter, which is also held
 * parsed, with an object for every few characters.
 */
const bytesPerValueCharacter = 8;
const bytesPerPoint = 8;

type Texts = Iterable<readonly [string, string]>;

export function textsBytes(texts: Texts): number {
  let bytes = 0;
  for (const [, text] of texts) bytes += bytesOf.setting + bytesPerValueCharacter * text.length;
  return bytes;
}

export function topicBytes(name: string, configTexts: Texts, partitionCount: number): number {
  return bytesOf.topic + nameBytes(name) + textsBytes(configTexts) + partitionCount * partitionBytes;
}

export class ImageSize {
  #image = emptyImage;
  #heapBytes = 0;

  /**
   * Estimates the heap that a metadata image takes. The cost is in proportion to what has changed since the last
   * call.
   */
  heapBytesOf(image: MetadataImage): number {
    const before = this.#image;
    if (image === before) return this.#heapBytes;
    this.#image = image;
    this.#heapBytes +=
      growth(before.topics, image.topics, topicImageBytes) +
      growth(before.users, image.users, userBytes) +
      growth(before.acls, image.acls, aclBytes) +
      growth(before.settings.group, image.settings.group, textsBytes) +
      bytesOf.quota * (image.quotas.size - before.quotas.size);
    return this.#heapBytes;
  }
}

function growth<Key extends string, Value>(
  before: SortedMap<Key, Value>,
  after: SortedMap<Key, Value>,
  sizeOf: (value: Value) => number,
): number {
  let bytes = 0;
  for (const change of after.changesSince(before)) {
    if (change.kind !== "added") bytes -= sizeOf(change.before);
    if (change.kind !== "removed") bytes += sizeOf(change.after);
  }
  return bytes;
}

function nameBytes(name: string): number {
  return bytesPerNameCharacter * name.length;
}

function topicImageBytes({ name, configTexts, partitions, growths }: TopicImage): number {
  return topicBytes(name, configTexts, partitions.size) + bytesPerPoint * growthPointCount(growths);
}

function userBytes({ name, credentials, accessKeys = [] }: User): number {
  return (
    bytesOf.user + nameBytes(name) + credentials.length * bytesOf.credential + accessKeys.length * bytesOf.accessKey
  );
}

function aclBytes({ principal, resourceName }: Acl): number {
  return bytesOf.acl + nameBytes(principal) + nameBytes(resourceName);
}
