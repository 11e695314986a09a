// The topic settings of tiered storage (KIP-405).

import type { Table, Values } from "./property.ts";

/** The value of `local.retention.ms` or `local.retention.bytes` that means "same as the topic's total retention". */
const sameAsTotal = -2;

export const tieredTopicConfigTable = {
  "remote.storage.enable": {
    type: "boolean",
    default: false,
    restart: false,
    about:
      "Upload closed segments to remote.storage.url, so that local disks need to keep only the newest. It cannot be turned off again.",
  },
  "local.retention.bytes": {
    type: "bytes",
    default: sameAsTotal as number,
    min: -2,
    max: 9_007_199_254_740_991,
    restart: false,
    about:
      "In a tiered topic, uploaded segments leave the disk while the local log is larger than this. -1 is unlimited; -2 uses retention.bytes.",
  },
  "local.retention.ms": {
    type: "ms",
    default: sameAsTotal as number,
    min: -2,
    max: 9_007_199_254_740_991,
    restart: false,
    about:
      "In a tiered topic, an uploaded segment leaves the disk when its newest record is older than this. -1 is unlimited; -2 uses retention.ms.",
  },
  "remote.storage.restore": {
    type: "boolean",
    default: false,
    restart: false,
    about: "Set by `varve topic restore`: empty partitions wait for their segments to be copied into the bucket.",
  },
} as const;
tieredTopicConfigTable satisfies Table;

type RetentionConfig = Values<typeof tieredTopicConfigTable> &
  Readonly<Record<"retention.ms" | "retention.bytes", number>>;

/** Returns how much of a tiered partition stays on the local disk, by age and by size. Infinity is unlimited. */
export function localRetentionOf(config: RetentionConfig): { readonly ms: number; readonly bytes: number } {
  const limit = (local: number, total: number) => {
    const value = local === sameAsTotal ? total : local;
    return value < 0 ? Number.POSITIVE_INFINITY : value;
  };
  return {
    ms: limit(config["local.retention.ms"], config["retention.ms"]),
    bytes: limit(config["local.retention.bytes"], config["retention.bytes"]),
  };
}
