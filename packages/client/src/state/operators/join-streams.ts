// `joinStreams`: pairs the records of two streams that have the same key and are close in time.
//
// Each record is an entry of its own, numbered within its side, key and bucket of time. A bucket is
// as wide as a record's window, so a lookup reads at most two.

import { invalidConfig } from "../../base/errors/state-errors.ts";
import type { ConsumerRecord, RecordJson } from "../../base/records/consumer-record.ts";
import type { Varve } from "../../facade/varve.ts";
import { checkChoice } from "../../log/group/group-options.ts";
import type { RecordOf } from "../../log/typed/inference.ts";
import { type TopicRef, topicName } from "../../log/typed/topic.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import { type Entry, entryOf, jsonOf } from "../stores/entry.ts";
import type { Arrival, OperatorHost } from "../tasks/operator.ts";
import { keyOf } from "../tasks/origin.ts";
import type { PartitionState, Result } from "../tasks/partition-state.ts";
import {
  checkDuration,
  type EventTimeOptions,
  eventTimeNames,
  eventTimeOf,
  type StatefulOptions,
  startOperator,
  type WindowedPipeline,
} from "./options.ts";
import { readStored } from "./stored-record.ts";

/**
 * Which records without a match a stream join emits: none ("inner"), those of the left topic
 * ("left"), or all ("outer").
 */
export type JoinKind = "inner" | "left" | "outer";

export interface JoinStreamsOptions<Left, Right, Kind>
  extends StatefulOptions<RecordOf<Left> | RecordOf<Right>>,
    EventTimeOptions {
  readonly left: Left;
  readonly right: Right;
  /** Two records match if their event times differ by at most this much. */
  readonly withinMs: number;
  /**
   * Which records are emitted even if they find no match: none ("inner", the default), those of the
   * left topic ("left"), or those of both topics ("outer"). They are emitted once the time for a match
   * has passed.
   */
  readonly kind?: Kind | undefined;
}

type Handler<Left, Right> = (left: Left, right: Right, tx: TypedPipelineTransaction) => unknown;
type Side = "l" | "r";

const rematchWarning = "a record has matched one that was already emitted without a partner; raise graceMs";

interface Stored {
  readonly timeMs: number;
  /**
   * Whether the record has no match yet, and will be emitted without a partner when its window
   * closes.
   */
  readonly isWaiting: boolean;
  /** Whether the record's window closed before any match arrived. */
  readonly isEmittedAlone?: boolean;
  readonly record: RecordJson;
}

/**
 * Starts a pipeline that joins two topics. It calls `handler` with each pair of records that have the
 * same key, and event times at most `withinMs` apart. See docs/state.md.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function joinStreams<const Left extends TopicRef, const Right extends TopicRef, Kind extends JoinKind = "inner">(
  varve: Varve,
  options: JoinStreamsOptions<Left, Right, Kind>,
  handler: Handler<
    RecordOf<Left> | (Kind extends "outer" ? undefined : never),
    RecordOf<Right> | (Kind extends "inner" ? never : undefined)
  >,
): WindowedPipeline {
  const ownNames = ["left", "right", "withinMs", "kind", ...eventTimeNames];
  return startOperator(varve, "joinStreams", options, ownNames, handler, (host) => {
    const { left, right, kind = "inner" } = options;
    if (left === undefined || right === undefined) throw invalidConfig("joinStreams needs the topics left and right");
    checkChoice("kind", kind, ["inner", "left", "outer"]);
    const withinMs = checkDuration("withinMs", options.withinMs, 0);
    const join = new StreamJoin(host, withinMs, kind, handler as StreamJoin["handler"]);
    return {
      signature: `${kind} join of ${topicName(left)} and ${topicName(right)} within ${withinMs} ms`,
      streams: [left, right],
      eventTime: eventTimeOf(host, options, kind !== "inner"),
      onRecord: (arrival) => join.add(arrival, arrival.raw.topic === topicName(left) ? "l" : "r"),
      onDue: (state, id, entry) => join.close(state, id, entry),
    };
  });
}

class StreamJoin {
  readonly handler: Handler<ConsumerRecord | undefined, ConsumerRecord | undefined>;
  readonly #host: OperatorHost;
  readonly #withinMs: number;
  readonly #bucketMs: number;
  readonly #kind: JoinKind;

  constructor(host: OperatorHost, withinMs: number, kind: JoinKind, handler: StreamJoin["handler"]) {
    this.handler = handler;
    this.#host = host;
    this.#withinMs = withinMs;
    this.#bucketMs = 2 * withinMs + 1;
    this.#kind = kind;
  }

  async add(arrival: Arrival, side: Side): Promise<unknown> {
    const { state, record, raw, timeMs, tx, groupKey: key = keyOf(raw) } = arrival;
    if (timeMs + this.#withinMs < state.header.closedMs) return arrival.late();
    let isWaiting = this.#kind === "outer" || (this.#kind === "left" && side === "l");
    for (const [id, match] of this.#matches(state, side === "l" ? "r" : "l", key, timeMs)) {
      isWaiting = false;
      if (match.isEmittedAlone) this.#host.warnOnce("records.rematched", rematchWarning);
      if (match.isWaiting) this.#put(state, id, { ...match, isWaiting });
      await this.#emit(side, record, await readStored(this.#host, match.record), tx);
    }
    const bucket = Math.floor(timeMs / this.#bucketMs);
    const count = countOf(state, side, bucket, key);
    this.#put(state, `r${side}${bucket} ${count} ${key}`, { timeMs, isWaiting, record: raw.toJSON() });
    state.put(`b${side}${bucket} ${key}`, entryOf(`${count + 1}`, (bucket + 2) * this.#bucketMs));
    return undefined;
  }

  close(state: PartitionState, id: string, entry: Entry): Result | undefined {
    const stored = id[0] === "r" ? (JSON.parse(jsonOf(entry)) as Stored) : undefined;
    if (!stored?.isWaiting) return void state.put(id, null);
    this.#put(state, id, { ...stored, isWaiting: false, isEmittedAlone: true });
    return {
      key: id.slice(id.indexOf(" ", id.indexOf(" ") + 1) + 1),
      json: JSON.stringify(stored.record),
      emit: async (tx) => this.#emit(id[1] as Side, await readStored(this.#host, stored.record), undefined, tx),
    };
  }

  *#matches(state: PartitionState, side: Side, key: string, timeMs: number): Iterable<readonly [string, Stored]> {
    const withinMs = this.#withinMs;
    for (
      let bucket = Math.floor((timeMs - withinMs) / this.#bucketMs);
      bucket * this.#bucketMs <= timeMs + withinMs;
      bucket += 1
    ) {
      for (let at = 0, count = countOf(state, side, bucket, key); at < count; at += 1) {
        const id = `r${side}${bucket} ${at} ${key}`;
        const entry = state.get(id);
        const stored = entry === undefined ? undefined : (JSON.parse(jsonOf(entry)) as Stored);
        if (stored === undefined || Math.abs(stored.timeMs - timeMs) > withinMs) continue;
        // One whose window has closed is emitted alone, however the transactions happen to fall.
        const isOpen = stored.timeMs + withinMs >= state.header.closedMs;
        yield [id, stored.isWaiting && !isOpen ? { ...stored, isWaiting: false, isEmittedAlone: true } : stored];
      }
    }
  }

  /**
   * Stores a record of a stream-stream join, so that later records of the other topic can match it. It
   * expires once every record that could match it would be late.
   */
  #put(state: PartitionState, id: string, stored: Stored): void {
    const dueMs = stored.timeMs + (stored.isWaiting ? this.#withinMs + 1 : this.#bucketMs);
    state.put(id, entryOf(JSON.stringify(stored), dueMs));
  }

  #emit(side: Side, own: ConsumerRecord, other: ConsumerRecord | undefined, tx: TypedPipelineTransaction): unknown {
    const { handler } = this;
    return side === "l" ? handler(own, other, tx) : handler(other, own, tx);
  }
}

function countOf(state: PartitionState, side: Side, bucket: number, key: string): number {
  const entry = state.get(`b${side}${bucket} ${key}`);
  return entry === undefined ? 0 : Number(jsonOf(entry));
}
