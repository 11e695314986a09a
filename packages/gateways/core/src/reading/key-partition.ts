// Finds the one partition that holds a key in a topic with `key.index`.

import { partitionForKey } from "@varve/record";
import type { KnownTopic } from "../options.ts";

/** Returns the key's partition, or undefined if the topic has no key index, so that any partition may get the key. */
export function indexedPartitionOf({ config, partitionCount }: KnownTopic, key: Uint8Array): number | undefined {
  return config["key.index"] ? partitionForKey(key, partitionCount) : undefined;
}
