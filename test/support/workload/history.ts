// The history of client operations and faults, modelled on Jepsen's Kafka workload. The simulator
// and the system tests share this format and its checker.

import type { Acks } from "@varve/api";

/** One incarnation of one partition: a topic that is deleted and created again has new keys. */
export type Key = number;
/** Identifies a record; sent at most once per history. */
export type Value = number;

/** "fail" means definitely not stored; "info" means unknown. */
export type SendOutcome = "ok" | "fail" | "info";

export interface Send {
  readonly key: Key;
  readonly value: Value;
  /** The acked offset, if any. Offsets stay below 2^53, so JSON numbers hold them. */
  readonly offset: number | null;
  readonly outcome: SendOutcome;
  /** The partitioner chose the partition, so an unacked value may be in any of them. */
  readonly isPlaced?: boolean;
  /**
   * The record's own key, if its producer may have placed it again because the topic has grown. Within its call, it
   * is then in order only with the records of that key.
   */
  readonly movedKey?: string | null;
  /** Set for CreateTime topics. */
  readonly timestampMs?: number;
  readonly error?: string;
}

export type Read = readonly [offset: number, value: Value];

export interface Polled {
  readonly key: Key;
  /** In delivery order. */
  readonly reads: readonly Read[];
}

/** A consumer's requested start position. */
export type From =
  | { readonly kind: "earliest" }
  | { readonly kind: "latest" }
  | { readonly kind: "offset"; readonly offset: number }
  | { readonly kind: "timestamp"; readonly timestampMs: number };

export interface KeyRules {
  readonly key: Key;
  readonly topic: string;
  readonly partition: number;
  /** At the key's creation; "unknown" after a change with an unknown outcome. */
  readonly durability: "fsync" | "replicated" | "unknown";
  /** The replication factor. */
  readonly replicas: number;
  /** min.insync.replicas. */
  readonly inSyncMin: number;
  /** Unclean leader election is enabled. */
  readonly isUnclean: boolean;
  /** Retention may delete old records. */
  readonly isRetained: boolean;
  /** Retention goes by age, so it may empty the log. */
  readonly expiresByAge?: boolean;
  /** The same partition's key in the previous incarnation of the topic. */
  readonly predecessor: Key | null;
}

export type Operation =
  /** Declares keys; `ok` once their topic exists. */
  | { readonly f: "create-topic"; readonly value: readonly KeyRules[] }
  | { readonly f: "delete-topic"; readonly value: readonly Key[] }
  | { readonly f: "alter-durability"; readonly value: readonly Key[]; readonly durability: "fsync" | "replicated" }
  /** Replaces this process's consumer with one for these keys. */
  | { readonly f: "assign"; readonly value: readonly Key[]; readonly from: From }
  /** The consumer skips a corrupt range and continues at `resumeAt`. */
  | { readonly f: "skip"; readonly key: Key; readonly corruptFrom: number; readonly resumeAt: number }
  /** Records submitted to one producer in this order, without waiting for acks in between. */
  | {
      readonly f: "send";
      readonly acks: Acks;
      readonly isIdempotent: boolean;
      readonly producer: number;
      readonly value: readonly Send[];
    }
  /** `isFinal`: part of reading everything from the start after all faults were healed. */
  | { readonly f: "poll"; readonly isFinal: boolean; readonly value: readonly Polled[] }
  /** The bounds of each log. */
  | {
      readonly f: "list-offsets";
      readonly value: readonly {
        readonly key: Key;
        readonly logStart: number | null;
        readonly highWatermark: number | null;
      }[];
    }
  | { readonly f: "delete-records"; readonly key: Key; readonly before: number; readonly logStart: number | null }
  /**
   * A fault and its victim; `process` is "nemesis". The checker counts "process-death", "power-cut"
   * and "disk-lost" per node.
   */
  | { readonly f: "fault"; readonly fault: string; readonly node: string }
  /** The cluster has recovered: every partition has a leader and a full ISR. `process` is "nemesis". */
  | { readonly f: "rest" };

export type EventType = "invoke" | "ok" | "fail" | "info";

export type HistoryEvent = Operation & {
  /** Position in the history, which is in time order. */
  readonly index: number;
  readonly timeMs: number;
  /** Each process runs one operation at a time. "nemesis" is the fault injector. */
  readonly process: number | "nemesis";
  readonly type: EventType;
  readonly error?: string;
};

export type OperationOf<F extends Operation["f"]> = Extract<Operation, { readonly f: F }>;
export type EventOf<F extends Operation["f"]> = Extract<HistoryEvent, { readonly f: F }>;

export class History {
  readonly #nowMs: () => number;
  readonly #events: HistoryEvent[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get events(): readonly HistoryEvent[] {
    return this.#events;
  }

  add(process: number | "nemesis", type: EventType, operation: Operation, error?: string): void {
    this.#events.push({
      ...operation,
      index: this.#events.length,
      timeMs: this.#nowMs(),
      process,
      type,
      ...(error === undefined ? {} : { error }),
    });
  }
}

export function toNdjson(events: readonly HistoryEvent[]): string {
  return events.map((event) => `${JSON.stringify(event)}\n`).join("");
}

export function fromNdjson(text: string): readonly HistoryEvent[] {
  return text
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as HistoryEvent);
}
