// Indexes a history for the checks: pairs invocations with completions, flattens sends and reads,
// and attaches to each the condition under which it may be lost.

import type { Acks } from "@varve/api";
import type { From, HistoryEvent, Key, KeyRules, Operation, OperationOf, SendOutcome, Value } from "../history.ts";
import {
  FaultTimeline,
  instability,
  type LossCondition,
  lossConditionOfAck,
  lossConditionOfCommitted,
  type ReplicationRules,
} from "./loss-conditions.ts";

/** The rules assumed for an undeclared key. */
const singleReplica: ReplicationRules = { replicas: 1, inSyncMin: 1, isUnclean: false };

/** History indexes. `completed` is Infinity if the operation never completed. */
export interface Span {
  readonly invoked: number;
  readonly completed: number;
}

export type Call = Span & {
  readonly process: number | "nemesis";
  readonly type: "ok" | "fail" | "info";
  readonly operation: Operation;
};

export type CallOf<F extends Operation["f"]> = Call & { readonly operation: OperationOf<F> };

export interface SentValue extends Span {
  readonly value: Value;
  readonly key: Key;
  readonly offset: number | null;
  readonly outcome: SendOutcome;
  readonly isPlaced?: boolean;
  readonly movedKey?: string | null;
  readonly timestampMs?: number;
  readonly acks: Acks;
  readonly isIdempotent: boolean;
  readonly producer: number;
  /** Index of the call; shared by the values of one send. */
  readonly call: number;
  /** The faults that may legally lose the value after its ack. */
  readonly lossCondition: LossCondition;
}

/** One consumer from its assignment on. */
export interface Consumer extends Span {
  readonly process: number | "nemesis";
  readonly keys: readonly Key[];
  readonly from: From;
  readonly reads: readonly ReadValue[];
  readonly skips: readonly OperationOf<"skip">[];
}

export interface ReadValue {
  readonly key: Key;
  readonly offset: number;
  readonly value: Value;
  /** The consumer's assignment, which is the earliest that the value can have been prefetched. */
  readonly invoked: number;
  readonly completed: number;
  readonly isOk: boolean;
  readonly isFinal: boolean;
  /** Index of the poll within its consumer. */
  readonly poll: number;
  readonly lossCondition: LossCondition;
}

export interface KeyState extends KeyRules {
  /** When the topic's creation completed. */
  readonly created: number;
  /** When its deletion was first requested; Infinity if never. */
  readonly deleteInvoked: number;
  /** When its deletion was acked; Infinity if never. */
  readonly deleted: number;
  /** The topic had durability=fsync throughout. */
  readonly isAlwaysDurable: boolean;
  /** The faults that may legally lose committed records. */
  readonly lossCondition: LossCondition;
}

export interface Prepared {
  readonly calls: readonly Call[];
  readonly keys: ReadonlyMap<Key, KeyState>;
  readonly sends: ReadonlyMap<Value, SentValue>;
  readonly consumers: readonly Consumer[];
  readonly reads: readonly ReadValue[];
  readonly timeline: FaultTimeline;
  /** Whether a deposed leader may have responded in this interval. */
  mayBeStale(key: Key, after: number, before: number): boolean;
}

export function callsOf<F extends Operation["f"]>(prepared: Pick<Prepared, "calls">, f: F): readonly CallOf<F>[] {
  return prepared.calls.filter((call): call is CallOf<F> => call.operation.f === f);
}

/** @throws on a completion without an invocation, a value sent twice or a key declared twice. */
export function prepare(events: readonly HistoryEvent[]): Prepared {
  const calls = pair(events);
  const keys = keysOf(calls);
  const timeline = new FaultTimeline(events);
  const sends = sendsOf(calls, keys);
  const consumers = consumersOf(calls, keys);
  return {
    calls,
    keys,
    sends,
    consumers,
    reads: consumers.flatMap((consumer) => consumer.reads),
    timeline,
    mayBeStale: (key, after, before) =>
      (keys.get(key)?.replicas ?? 1) > 1 && timeline.happened(instability, after, before),
  };
}

function pair(events: readonly HistoryEvent[]): readonly Call[] {
  const open = new Map<number, HistoryEvent>();
  const calls: Call[] = [];
  for (const event of events) {
    if (event.process === "nemesis") continue;
    const started = open.get(event.process);
    if (event.type === "invoke") {
      if (started !== undefined)
        throw new Error(`event ${event.index}: process ${event.process} has an operation under way`);
      open.set(event.process, event);
    } else {
      if (started?.f !== event.f)
        throw new Error(`event ${event.index}: completes no ${event.f} of process ${event.process}`);
      open.delete(event.process);
      calls.push({
        process: event.process,
        invoked: started.index,
        completed: event.index,
        type: event.type,
        operation: event,
      });
    }
  }
  for (const started of open.values()) {
    calls.push({
      process: started.process,
      invoked: started.index,
      completed: Number.POSITIVE_INFINITY,
      type: "info",
      operation: started,
    });
  }
  return calls.sort((one, other) => one.invoked - other.invoked);
}

function keysOf(calls: readonly Call[]): Map<Key, KeyState> {
  const keys = new Map<Key, KeyState>();
  for (const call of callsOf({ calls }, "create-topic")) {
    for (const rules of call.operation.value) {
      if (keys.has(rules.key)) throw new Error(`key ${rules.key} was declared twice`);
      const deletions = callsOf({ calls }, "delete-topic").filter(
        ({ operation, type }) => type !== "fail" && operation.value.includes(rules.key),
      );
      const alterations = callsOf({ calls }, "alter-durability").filter(({ operation }) =>
        operation.value.includes(rules.key),
      );
      const isAlwaysDurable =
        rules.durability === "fsync" && alterations.every(({ operation }) => operation.durability === "fsync");
      keys.set(rules.key, {
        ...rules,
        created: call.completed,
        deleteInvoked: Math.min(...deletions.map(({ invoked }) => invoked)),
        deleted: Math.min(
          ...deletions.map(({ completed, type }) => (type === "ok" ? completed : Number.POSITIVE_INFINITY)),
        ),
        isAlwaysDurable,
        lossCondition: lossConditionOfCommitted(isAlwaysDurable, rules),
      });
    }
  }
  return keys;
}

/** The topic's durability throughout `span`; undefined if it may have changed. */
function durabilityDuring(
  alterations: readonly CallOf<"alter-durability">[],
  rules: KeyState,
  span: Span,
): "fsync" | "replicated" | undefined {
  if (rules.durability === "unknown") return undefined;
  let sure = rules.durability;
  for (const call of alterations) {
    if (!call.operation.value.includes(rules.key) || call.type === "fail" || call.invoked > span.completed) continue;
    if (call.type === "ok" && call.completed < span.invoked) sure = call.operation.durability;
    // A concurrent change, or one with an unknown outcome, may take effect during the span.
    else if (call.operation.durability !== sure) return undefined;
  }
  return sure;
}

function sendsOf(calls: readonly Call[], keys: ReadonlyMap<Key, KeyState>): Map<Value, SentValue> {
  const sends = new Map<Value, SentValue>();
  const alterations = callsOf({ calls }, "alter-durability");
  for (const [number, call] of calls.entries()) {
    const { operation } = call;
    if (operation.f !== "send") continue;
    for (const send of operation.value) {
      if (sends.has(send.value)) throw new Error(`value ${send.value} was sent twice`);
      const rules = keys.get(send.key);
      const durability = rules === undefined ? undefined : durabilityDuring(alterations, rules, call);
      sends.set(send.value, {
        ...send,
        outcome: call.type === "fail" ? "fail" : send.outcome,
        acks: operation.acks,
        isIdempotent: operation.isIdempotent,
        producer: operation.producer,
        call: number,
        invoked: call.invoked,
        completed: call.completed,
        lossCondition: lossConditionOfAck(operation.acks, durability, rules ?? singleReplica),
      });
    }
  }
  return sends;
}

function consumersOf(calls: readonly Call[], keys: ReadonlyMap<Key, KeyState>): readonly Consumer[] {
  type Growing = Consumer & { completed: number; reads: ReadValue[]; skips: OperationOf<"skip">[]; polls: number };
  const current = new Map<number | "nemesis", Growing>();
  const consumers: Growing[] = [];
  for (const { process, invoked, completed, type, operation } of calls) {
    const consumer = current.get(process);
    if (operation.f === "assign") {
      const { value, from } = operation;
      const started: Growing = { process, invoked, completed, keys: value, from, reads: [], skips: [], polls: 0 };
      current.set(process, started);
      consumers.push(started);
    } else if (operation.f === "skip") consumer?.skips.push(operation);
    else if (operation.f === "poll" && completed !== Number.POSITIVE_INFINITY) {
      if (consumer === undefined) throw new Error(`event ${invoked}: process ${process} polls without an assignment`);
      consumer.completed = completed;
      const poll = consumer.polls++;
      for (const { key, reads } of operation.value) {
        const lossCondition = keys.get(key)?.lossCondition ?? lossConditionOfCommitted(false, singleReplica);
        for (const [offset, value] of reads) {
          const span = { invoked: consumer.invoked, completed };
          consumer.reads.push({
            key,
            offset,
            value,
            ...span,
            isOk: type === "ok",
            isFinal: operation.isFinal,
            poll,
            lossCondition,
          });
        }
      }
    }
  }
  return consumers;
}
