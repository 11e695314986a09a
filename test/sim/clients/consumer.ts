// The simulated consumer: polls some partitions of one topic and occasionally changes its
// assignment.

import { type Consumer, DamagedRecordsError, type ErrorCode, type Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { From, Key } from "../../support/workload/history.ts";
import type { ConsumerPlan } from "../client-plans.ts";
import type { ClientContext, ClientLoop } from "./client.ts";
import { connectWithRetry } from "./producer.ts";
import { checkCorruption, Reads, recordSkip } from "./reads.ts";
import { complete, invoke } from "./shared-state.ts";
import type { Topic } from "./topics.ts";

/** Maximum age of the timestamp that a consumer starts from. */
const lookBackMsMax = 120_000;
const recordsPerPollMax = 500;
const late = Symbol("late");

export function consumerLoop(plan: ConsumerPlan): ClientLoop {
  return async (context) => {
    const { shared, ports, random } = context;
    const varve = await connectWithRetry(context);
    while (!shared.topics.haveBeenCreated) await sleep(ports.clock, 200);
    const reader = new Reader(context, varve, plan);
    while (!shared.isOver()) {
      await sleep(ports.clock, random.exponential(plan.pauseMs));
      if (!reader.isAssigned || random.chance(plan.reassigns)) await reader.assign();
      else await reader.poll();
    }
    await varve.close();
  };
}

interface Assigned {
  readonly consumer: Consumer;
  readonly topic: Topic;
  readonly keys: readonly Key[];
  /** Carried across polls, so that a batch arriving after a poll's timeout is not dropped. */
  pending: ReturnType<Consumer["take"]> | undefined;
}

class Reader {
  readonly #context: ClientContext;
  readonly #varve: Varve;
  readonly #plan: ConsumerPlan;
  /** The highest offset read per key; random start offsets are drawn up to it. */
  readonly #seen = new Map<Key, number>();
  #assigned: Assigned | undefined;

  constructor(context: ClientContext, varve: Varve, plan: ConsumerPlan) {
    this.#context = context;
    this.#varve = varve;
    this.#plan = plan;
  }

  get isAssigned(): boolean {
    return this.#assigned !== undefined;
  }

  /** Creates a new consumer, or seeks the current one. */
  async assign(): Promise<void> {
    const { shared, process, random } = this.#context;
    const before = this.#assigned;
    const maySeek =
      before !== undefined && before.pending === undefined && before.keys.length === 1 && random.chance(0.5);
    // A seek resolves the topic by name, so after recreation it would read different keys.
    const sought = maySeek && before.topic.keys.includes(before.keys[0] as Key) ? before : undefined;
    const topic = sought?.topic ?? random.pick(shared.topics.all);
    const keys = sought?.keys ?? this.#drawKeys(topic);
    const from = this.#drawFrom(keys);
    const { incarnation, exists } = topic;
    const operation = { f: "assign", value: keys, from } as const;
    invoke(shared, process, operation);
    try {
      const place = positionOf(from);
      if (sought !== undefined) {
        const { partition } = shared.topics.partitionOf(keys[0] as Key);
        await sought.consumer.seek({ topic: topic.plan.name, partition }, place);
      } else {
        before?.consumer.close();
        this.#assigned = { consumer: this.#consumer(topic, keys, place), topic, keys, pending: undefined };
        await this.#assigned.consumer.ready();
      }
      // If the topic was recreated meanwhile, it is unknown which incarnation the consumer reads.
      if (topic.incarnation !== incarnation || !exists) this.#drop();
      complete(shared, process, "ok", operation);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.#failed(topic, error);
      complete(shared, process, "info", operation, error.code);
    }
  }

  async poll(): Promise<void> {
    const { shared, process, ports, random } = this.#context;
    const assigned = this.#assigned;
    if (assigned === undefined) return;
    const { consumer, topic, keys } = assigned;
    const keyByPartition = new Map(keys.map((key) => [shared.topics.partitionOf(key).partition, key]));
    const reads = new Reads(shared, (_, partition) => keyByPartition.get(partition) as Key);
    invoke(shared, process, { f: "poll", isFinal: false, value: [] });
    const deadlineMs = ports.clock.monotonicMs() + this.#plan.pollMs;
    let failure: ClusterError | undefined;
    try {
      while (reads.count < recordsPerPollMax) {
        assigned.pending ??= consumer.take();
        const batch = await this.#within(assigned.pending, deadlineMs - ports.clock.monotonicMs());
        if (batch === late) break;
        assigned.pending = undefined;
        if (batch === undefined) throw new ClusterError("INVALID_REQUEST", "the consumer has ended");
        for (const record of batch) reads.add(record);
      }
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      assigned.pending = undefined;
      failure = error;
    }
    for (const { key, reads: read } of reads.polled)
      this.#seen.set(key, Math.max(this.#seen.get(key) ?? 0, read.at(-1)?.[0] ?? 0));
    complete(shared, process, "ok", { f: "poll", isFinal: false, value: reads.polled }, failure?.code);
    if (failure instanceof DamagedRecordsError)
      await this.#skipCorrupt(assigned, keyByPartition.get(failure.partition) as Key, failure);
    else if (failure !== undefined) this.#failed(topic, failure);
    else if (assigned.pending === undefined && random.chance(0.05)) {
      consumer.pause();
      consumer.resume();
    }
  }

  async #skipCorrupt(assigned: Assigned, key: Key, error: DamagedRecordsError): Promise<void> {
    const { shared, process } = this.#context;
    checkCorruption(shared, assigned.topic, error);
    recordSkip(shared, process, key, error);
    await assigned.consumer.seek({ topic: error.topic, partition: error.partition }, error.resumeAt);
  }

  /** Drops the failed consumer, and reports a violation if a live topic appeared to be missing. */
  #failed(topic: Topic, error: ClusterError): void {
    const { shared } = this.#context;
    shared.world.trace.count(`reader.${error.code}`);
    const isGone: readonly ErrorCode[] = ["UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "INCONSISTENT_TOPIC_ID"];
    if (isGone.includes(error.code) && !topic.plan.isRecreated && !shared.mayBeStale())
      shared.report(`${topic.plan.name} was never deleted: ${error.code}: ${error.message}`);
    this.#drop();
  }

  #drop(): void {
    this.#assigned?.consumer.close();
    this.#assigned = undefined;
  }

  #consumer(topic: Topic, keys: readonly Key[], from: ReturnType<typeof positionOf>): Consumer {
    const { shared } = this.#context;
    const { maxWaitMs, minBytes, maxBytes, prefetchBytes } = this.#plan;
    const assignments = keys.map((key) => ({
      topic: topic.plan.name,
      partition: shared.topics.partitionOf(key).partition,
      from,
    }));
    return this.#varve.consume(assignments, { maxWaitMs, minBytes, maxBytes, prefetchBytes });
  }

  #drawKeys(topic: Topic): readonly Key[] {
    const { random } = this.#context;
    return random.chance(0.5) ? [random.pick(topic.keys)] : topic.keys;
  }

  #drawFrom(keys: readonly Key[]): From {
    const { random, ports } = this.#context;
    const draw = random.fraction();
    const [only] = keys;
    if (draw < 0.2) return { kind: "latest" };
    if (draw < 0.35) return { kind: "timestamp", timestampMs: ports.clock.wallMs() - random.below(lookBackMsMax) };
    if (draw < 0.6 && keys.length === 1 && only !== undefined)
      return { kind: "offset", offset: random.integer(0, this.#seen.get(only) ?? 0) };
    return { kind: "earliest" };
  }

  async #within<Value>(promise: Promise<Value>, durationMs: number): Promise<Value | typeof late> {
    let isLate: () => void = () => {};
    const timer = this.#context.ports.clock.setTimer(Math.max(1, durationMs), () => isLate());
    const timedOut = new Promise<typeof late>((resolve) => {
      isLate = () => resolve(late);
    });
    try {
      return await Promise.race([promise, timedOut]);
    } finally {
      timer.cancel();
    }
  }
}

function positionOf(from: From): "earliest" | "latest" | { readonly offset: number } | { readonly timestamp: number } {
  switch (from.kind) {
    case "offset":
      return { offset: from.offset };
    case "timestamp":
      return { timestamp: from.timestampMs };
    default:
      return from.kind;
  }
}
