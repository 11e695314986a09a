// A compact builder of histories for the checker's tests.

import type { AnomalyType } from "./checker/anomaly.ts";
import { check } from "./checker/check.ts";
import {
  type EventType,
  type From,
  History,
  type Key,
  type KeyRules,
  type Operation,
  type Read,
  type Send,
} from "./history.ts";

export interface SendRules {
  readonly acks: "none" | "leader" | "all";
  readonly isIdempotent: boolean;
  readonly outcome: "ok" | "fail" | "info";
  readonly timestampMs: number;
}

/** Each step invokes and completes one operation. Use `begin` and `finish` to overlap operations. */
export class HistoryBuilder {
  readonly history: History = new History(() => this.#now++);
  #now = 0;

  topic(key: Key, rules: Partial<KeyRules> = {}): this {
    const usual = { topic: "t", partition: 0, durability: "fsync", isRetained: false, predecessor: null } as const;
    return this.step(0, {
      f: "create-topic",
      value: [{ key, ...usual, replicas: 1, inSyncMin: 1, isUnclean: false, ...rules }],
    });
  }

  /** @param records `offset:value` pairs such as "0:10 1:11 -:12", where "-" is an unknown offset. */
  send(process: number, key: Key, records: string, rules: Partial<SendRules> = {}): this {
    return this.step(process, sent(process, key, records, rules));
  }

  assign(process: number, keys: readonly Key[], from: From = { kind: "earliest" }): this {
    return this.step(process, { f: "assign", value: keys, from });
  }

  poll(process: number, key: Key, records: string, isFinal = false): this {
    return this.step(process, { f: "poll", isFinal, value: [{ key, reads: readsOf(records) }] });
  }

  bounds(key: Key, logStart: number, highWatermark: number): this {
    return this.step(90, { f: "list-offsets", value: [{ key, logStart, highWatermark }] });
  }

  /** Adds a final read and the log's bounds. */
  readAll(key: Key, records: string, logStart = 0, highWatermark: number = readsOf(records).length + logStart): this {
    return this.assign(91, [key]).poll(91, key, records, true).bounds(key, logStart, highWatermark);
  }

  fault(fault: string, node = "n1"): this {
    this.history.add("nemesis", "info", { f: "fault", fault, node });
    return this;
  }

  /** Marks the cluster as recovered. */
  rest(): this {
    this.history.add("nemesis", "info", { f: "rest" });
    return this;
  }

  step(process: number, operation: Operation, type: EventType = "ok"): this {
    return this.begin(process, operation).finish(process, operation, type);
  }

  begin(process: number, operation: Operation): this {
    this.history.add(process, "invoke", operation);
    return this;
  }

  finish(process: number, operation: Operation, type: EventType = "ok"): this {
    this.history.add(process, type, operation);
    return this;
  }

  /** The anomaly types that the checker finds, sorted. */
  anomalies(): readonly AnomalyType[] {
    return [...new Set(check(this.history.events).anomalies.map(({ type }) => type))].sort();
  }
}

/** A send operation; idempotent with acks=all by default. */
export function sent(producer: number, key: Key, records: string, rules: Partial<SendRules> = {}): Operation {
  const { acks = "all", isIdempotent = true, outcome = "ok", ...rest } = rules;
  const value = pairsOf(records).map(([offset, value]): Send => ({ key, value, offset, outcome, ...rest }));
  return { f: "send", acks, isIdempotent, producer, value };
}

/** Starts a history with one topic, whose key is 1. */
export function withTopic(): HistoryBuilder {
  return new HistoryBuilder().topic(1);
}

function pairsOf(records: string): readonly (readonly [offset: number | null, value: number])[] {
  return records
    .split(" ")
    .filter((record) => record !== "")
    .map((record) => {
      const [offset, value] = record.split(":");
      return [offset === "-" ? null : Number(offset), Number(value)];
    });
}

function readsOf(records: string): readonly Read[] {
  return pairsOf(records).map(([offset, value]) => [offset ?? 0, value]);
}
