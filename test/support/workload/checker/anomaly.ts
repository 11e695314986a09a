// The anomalies that the checker detects. The first fourteen follow Jepsen's Kafka workload. Its
// cycles (G0, G1c) need read-write transactions; without those, only precommitted-read remains.

import type { Key } from "../history.ts";

export const anomalyTable = {
  "inconsistent-offsets": "one offset of a key holds two values",
  duplicate: "one value appears at two offsets of a key although its producer was idempotent",
  "lost-write": "a stored value below the highest one read was never read",
  G1a: "a value was read whose send failed for certain",
  "precommitted-read": "a value was read before its send was invoked",
  "int-poll-skip": "within one poll, values were skipped between two that were read",
  "int-nonmonotonic-poll": "within one poll, a value was read again or went backwards",
  "int-send-skip":
    "within one send of a producer, another producer's value appears between two of its own; always allowed",
  "int-nonmonotonic-send": "two values of one send are stored out of order",
  "poll-skip": "between two polls of one consumer, values were skipped",
  "nonmonotonic-poll": "between two polls of one consumer, a value was read again or went backwards",
  "nonmonotonic-send": "values of two sends of one producer are stored out of order",
  unseen: "a value that was acknowledged was never read, though everything was read at the end",
  "unexpected-read": "a value was read that was never sent to this key",
  "lost-consumed": "a value that a consumer had read is gone",
  "hole-below-acked": "an acknowledged value is gone and a later one, written before anything could be lost, is there",
  "append-below-acked": "a value is stored before one that had been acknowledged when it was sent",
  resurrected: "a deleted record, or a record of a deleted topic, reappeared",
  "offset-gap": "a consumer's offsets are not consecutive",
  "wrong-start": "a consumer did not start at the requested position",
  "final-gap": "the log's end, or a part of it, was not read at the end",
  "watermark-fell": "the high watermark fell",
  "watermark-below-acked": "the high watermark lies at or below an acknowledged offset",
  "log-start-fell": "the log start fell",
  "log-start-rose": "records were deleted without a request or a retention rule",
} as const;

export type AnomalyType = keyof typeof anomalyTable;

export interface Anomaly {
  readonly type: AnomalyType;
  readonly key: Key;
  /** The values, offsets and operations involved. */
  readonly what: string;
}

export type Report = (type: AnomalyType, key: Key, what: string) => void;
