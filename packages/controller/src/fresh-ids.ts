// Generates random ids. Decisions take them as arguments, to stay pure.

import type { TopicId } from "@varve/model";
import { InvariantError, uuidToText } from "@varve/model";
import type { Entropy } from "@varve/runtime";

/** The most attempts to draw a UUID that does not start with `-`. Each fails with probability 1/64. */
const attemptsMax = 100;

/**
 * A random 22-character UUID (RFC 9562, version 4). Like Kafka's Uuid.randomUuid, it never starts
 * with `-`, which would parse as a command-line option.
 */
export function freshUuid(entropy: Entropy): string {
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    const bytes = entropy.bytes(16);
    bytes[6] = (bytes[6]! & 0x0f) | 0x40;
    bytes[8] = (bytes[8]! & 0x3f) | 0x80;
    const text = uuidToText(bytes);
    if (!text.startsWith("-")) return text;
  }
  throw new InvariantError(`${attemptsMax} random UUIDs in a row begin with "-": the source of entropy is not random`);
}

export function freshTopicIds(entropy: Entropy, count: number): readonly TopicId[] {
  return Array.from({ length: count }, () => freshUuid(entropy) as TopicId);
}
