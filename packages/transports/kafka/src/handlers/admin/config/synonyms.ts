// The broker setting that supplies the default of each topic setting.

import { defaultKeyOfTopicKey } from "@varve/model";

/**
 * Kafka's broker-level synonyms of the topic settings that have no cluster-wide default. Varve reports these, but
 * they cannot be set.
 */
export const inertSynonyms: ReadonlyMap<string, string> = new Map([
  ["compression.gzip.level", "compression.gzip.level"],
  ["compression.lz4.level", "compression.lz4.level"],
  ["compression.zstd.level", "compression.zstd.level"],
  ["file.delete.delay.ms", "log.segment.delete.delay.ms"],
  ["local.retention.bytes", "log.local.retention.bytes"],
  ["local.retention.ms", "log.local.retention.ms"],
  ["preallocate", "log.preallocate"],
]);

export const brokerSynonyms: ReadonlyMap<string, string> = new Map([...defaultKeyOfTopicKey, ...inertSynonyms]);
