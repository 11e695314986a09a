// Defaults and bounds of the numeric options. A test checks docs/reference/sdk-tuning.md against them.

import { ClusterError, sessionTimeoutMsMax, sessionTimeoutMsMin } from "@varve/model";
import { messageBytesMax } from "@varve/transport-grpc";
import { describeValue } from "../errors/describe-value.ts";

/** The default, allowed range and description of a numeric option. */
export interface Bounds {
  readonly default: number;
  readonly min: number;
  readonly max: number;
  readonly about: string;
}

export type BoundsTable = Readonly<Record<string, Bounds>>;
export type Values<Table extends BoundsTable> = { readonly [Key in keyof Table]: number };
type Given<Table extends BoundsTable> = { readonly [Key in keyof Table]?: number | undefined };

export const connectBounds = {
  requestTimeoutMs: {
    default: 30_000,
    min: 1,
    max: 600_000,
    about: "Total time limit for a lookup or admin call, including retries at other brokers.",
  },
  metadataMaxAgeMs: {
    default: 300_000,
    min: 100,
    max: 86_400_000,
    about: "Topic metadata older than this is refreshed on its next use, so that sends discover new partitions.",
  },
  unknownTopicMs: {
    default: 3_000,
    min: 0,
    max: 600_000,
    about: "How long to wait for an unknown topic or partition to appear before failing.",
  },
  retryBackoffMs: {
    default: 20,
    min: 1,
    max: 60_000,
    about: "Delay before the first retry; it doubles up to retryBackoffMsMax, ± 20 %.",
  },
  retryBackoffMsMax: { default: 1_000, min: 1, max: 600_000, about: "Longest delay between two retries." },
} as const;
connectBounds satisfies BoundsTable;

/** The largest batch that a producer may be configured to send. It leaves space for the rest of a produce request. */
const batchBytesMax: number = messageBytesMax - 1_024;

export const producerBounds = {
  lingerMs: {
    default: 0,
    min: 0,
    max: 60_000,
    about:
      "How long a partial batch waits for more records; must be below deliveryTimeoutMs. Even at 0, records accumulate while inFlightMax batches are in flight.",
  },
  batchBytes: { default: 65_536, min: 1_024, max: 4_194_304, about: "Target batch size, before compression." },
  batchBytesMax: {
    default: 8_387_584,
    min: 1_024,
    max: batchBytesMax as number,
    about:
      "A record that makes its batch larger than this, before compression, is rejected. The topic's max.message.bytes must allow it too.",
  },
  requestBytes: {
    default: 1_048_576,
    min: 1_024,
    max: 2_097_152,
    about: "No more batches are added to a produce request once it reaches this size.",
  },
  bufferBytes: {
    default: 16_777_216,
    min: 1_024,
    max: 4_294_967_296,
    about:
      "Memory for unacknowledged records. Once a partition has used up its share, `post` returns false and `send` waits.",
  },
  waitingSendsMax: {
    default: 65_536,
    min: 0,
    max: 16_777_216,
    about:
      "How many `send` calls may wait for buffer space or an async schema. Further calls that would wait fail with THROTTLING_QUOTA_EXCEEDED.",
  },
  deliveryTimeoutMs: {
    default: 120_000,
    min: 1,
    max: 86_400_000,
    about: "Time limit for delivering a record, including buffering and retries.",
  },
  fullDiskTimeoutMs: {
    default: 86_400_000,
    min: 0,
    max: 86_400_000,
    about: "A batch of this age fails when a leader rejects it for a full disk, without waiting for deliveryTimeoutMs.",
  },
  requestTimeoutMs: {
    default: 30_000,
    min: 1,
    max: 300_000,
    about: "How long to wait for a produce response before resending the batch.",
  },
  inFlightMax: {
    default: 5,
    min: 1,
    max: 5,
    about: "Unacknowledged batches per partition. Brokers deduplicate an idempotent producer's last five.",
  },
} as const;
producerBounds satisfies BoundsTable;

export const consumerBounds = {
  maxWaitMs: {
    default: 500,
    min: 0,
    max: 60_000,
    about: "How long a broker may wait for minBytes before it responds.",
  },
  minBytes: {
    default: 1,
    min: 0,
    max: 6_291_456,
    about: "A broker responds to a fetch as soon as this many bytes are available.",
  },
  maxBytes: {
    default: 4_194_304,
    min: 1,
    max: 6_291_456,
    about: "Size limit of a fetch response. A larger first batch is still returned whole.",
  },
  partitionMaxBytes: { default: 1_048_576, min: 1, max: 6_291_456, about: "Like maxBytes, per partition." },
  prefetchBytes: {
    default: 8_388_608,
    min: 65_536,
    max: 1_073_741_824,
    about: "Limit on fetched but unconsumed bytes per broker. The last response may exceed it.",
  },
} as const;
consumerBounds satisfies BoundsTable;

export const groupBounds = {
  sessionTimeoutMs: {
    default: 45_000,
    min: sessionTimeoutMsMin as number,
    max: sessionTimeoutMsMax as number,
    about: "A member that sends no heartbeat for this long loses its partitions.",
  },
  disconnectTimeoutMs: {
    default: 1_000,
    min: 0,
    max: sessionTimeoutMsMax as number,
    about: "A dynamic member loses its partitions this long after its connection closes, unless it reconnects.",
  },
  processingTimeoutMs: {
    default: 300_000,
    min: 1,
    max: 86_400_000,
    about: "Time limit for one loop body, handler call or callback.",
  },
  commitIntervalMs: {
    default: 1_000,
    min: 0,
    max: 600_000,
    about: "Finished records are committed in the background after this delay.",
  },
  closeTimeoutMs: { default: 30_000, min: 0, max: 3_600_000, about: "How long closing waits for records in progress." },
} as const;
groupBounds satisfies BoundsTable;

export const runBounds = {
  concurrency: { default: 1, min: 1, max: 10_000, about: "Records handled at once, over all partitions." },
  bufferBytes: {
    default: 33_554_432,
    min: 1_024,
    max: 1_073_741_824,
    about: "Limit for fetched batches that wait for a handler, and again for decoded records.",
  },
} as const;
runBounds satisfies BoundsTable;

export const retryBounds = {
  attempts: { default: 3, min: 1, max: 1_000_000_000, about: "Handler calls for one record, including the first." },
  backoffMs: {
    default: 200,
    min: 0,
    max: 3_600_000,
    about: "Delay before the first retry; it doubles each time, ± 20 %.",
  },
  backoffMsMax: { default: 30_000, min: 0, max: 3_600_000, about: "Longest delay between two attempts." },
} as const;
retryBounds satisfies BoundsTable;

/**
 * Validates numeric options, and fills in their defaults.
 * @throws {ClusterError} INVALID_CONFIG for the first value that is not an integer within its bounds.
 */
export function withDefaults<Table extends BoundsTable>(table: Table, given: Given<Table>): Values<Table> {
  const values: Record<string, number> = {};
  for (const [name, bounds] of Object.entries(table)) {
    const value = given[name] ?? bounds.default;
    if (!Number.isSafeInteger(value) || value < bounds.min || value > bounds.max) {
      throw new ClusterError(
        "INVALID_CONFIG",
        `${name} is ${describeValue(value)}; it must be an integer from ${bounds.min} to ${bounds.max}`,
      );
    }
    values[name] = value;
  }
  return values as Values<Table>;
}
