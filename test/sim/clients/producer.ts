// The simulated producer: runs one send operation at a time, each with several records in flight.

import { connect, DeliveryError, type Producer, type ProducerOptions, type Receipt, type Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Key, OperationOf, Send } from "../../support/workload/history.ts";
import { recordOf } from "../../support/workload/records.ts";
import type { ProducerPlan } from "../client-plans.ts";
import { paddingBytesMaxOf } from "../configuration.ts";
import { simulatedHashing } from "../security/plan.ts";
import type { ClientContext, ClientLoop } from "./client.ts";
import { rackOf } from "./rack.ts";
import { complete, invoke } from "./shared-state.ts";
import type { Topic } from "./topics.ts";

/** Backoff before replacing a failed producer. */
const replaceMs = 500;
/** Maximum jitter of record timestamps. */
const timestampNoiseMs = 20;

export function producerLoop(plan: ProducerPlan): ClientLoop {
  return async (context) => {
    const { shared, ports } = context;
    const varve = await connectWithRetry(context);
    while (!shared.topics.haveBeenCreated) await sleep(ports.clock, 200);
    const sender = new Sender(context, varve, plan);
    while (!shared.isOver()) {
      await sleep(ports.clock, context.random.exponential(plan.pauseMs));
      await sender.send();
    }
    await sender.close();
    await varve.close();
  };
}

export async function connectWithRetry(context: ClientContext, requestTimeoutMs = 5_000): Promise<Varve> {
  const { ports, shared } = context;
  while (!shared.mayConnect()) await sleep(ports.clock, 100);
  const { bootstrap, security } = shared.configuration;
  const options = {
    ports: { ...ports, hashing: simulatedHashing },
    auth: security?.login,
    rack: rackOf(context),
    requestTimeoutMs,
    unknownTopicMs: 2_000,
  };
  for (;;) {
    try {
      return await connect(bootstrap, { ...options, onWarning: () => shared.world.trace.count("client.warning") });
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      shared.world.trace.count(`connect.${error.code}`);
    }
  }
}

class Sender {
  readonly #context: ClientContext;
  readonly #varve: Varve;
  readonly #plan: ProducerPlan;
  #producer: Producer;
  #number: number;
  /** By topic id, a partition count that the client is known to have learnt. */
  readonly #knownCounts = new Map<Topic["topicId"], number>();

  constructor(context: ClientContext, varve: Varve, plan: ProducerPlan) {
    this.#context = context;
    this.#varve = varve;
    this.#plan = plan;
    this.#producer = varve.producer(optionsOf(plan));
    this.#number = context.shared.nextProducer();
  }

  /** Sends a random number of records as one history operation. */
  async send(): Promise<void> {
    const { shared, process, random, ports } = this.#context;
    const { acks, isIdempotent, recordsMax, choosesPartition } = this.#plan;
    const topic = random.pick(shared.topics.all);
    const isPlaced = !choosesPartition;
    const planned: Send[] = Array.from({ length: random.integer(1, recordsMax) }, () => ({
      key: random.pick(topic.keys),
      value: shared.nextValue(),
      offset: null,
      outcome: "info",
      ...(isPlaced ? { isPlaced } : {}),
      ...(topic.plan.isLogAppendTime
        ? {}
        : { timestampMs: ports.clock.wallMs() + random.integer(-timestampNoiseMs, timestampNoiseMs) }),
    }));
    const operation: OperationOf<"send"> = { f: "send", acks, isIdempotent, producer: this.#number, value: planned };
    for (const { value, timestampMs } of planned)
      if (timestampMs !== undefined) shared.timestamps.set(value, timestampMs);
    invoke(shared, process, operation);
    const { topicId } = topic;
    const countBefore = shared.partitionCountOf(topic);
    let value = await Promise.all(await this.#submitAll(topic, planned));
    const keyOf = (send: Send) => recordOf(send.value, 0).key;
    if (isPlaced && shared.partitionCountOf(topic) > (this.#knownCounts.get(topicId) ?? topic.plan.partitionCount))
      value = value.map((send) => ({ ...send, movedKey: keyOf(send) }));
    // A leader acks a keyed record only under the current count.
    if (value.some((send) => send.outcome === "ok" && keyOf(send) !== null))
      this.#knownCounts.set(topicId, countBefore);
    const type = value.every(({ outcome }) => outcome === "ok")
      ? "ok"
      : value.every(({ outcome }) => outcome === "fail")
        ? "fail"
        : "info";
    complete(shared, process, type, { ...operation, value });
    for (const { error, outcome } of value)
      if (error !== undefined) shared.world.trace.count(`send.${outcome}.${error}`);
    if (value.some(({ error }) => error === "INVALID_REQUEST" || error === "INVALID_PRODUCER_EPOCH"))
      await this.#replace();
  }

  async close(): Promise<void> {
    const { shared } = this.#context;
    await this.#producer.close();
    if (this.#producer.bufferedBytes !== 0)
      shared.report(`a closed producer holds ${this.#producer.bufferedBytes} bytes`);
  }

  /** Submits the records in order, without waiting for their outcomes. */
  async #submitAll(topic: Topic, planned: readonly Send[]): Promise<readonly Promise<Send>[]> {
    const { topicId, keys } = topic;
    const outcomes: Promise<Send>[] = [];
    for (const send of planned) {
      const isPosted = this.#context.random.chance(0.5);
      // A failed producer raises the same error again in `#submit`.
      if (isPosted) await this.#producer.ready().catch(ignoreClusterError);
      const keyOf = (partition: number) => (topic.topicId === topicId ? topic.keys : keys)[partition];
      outcomes.push(this.#outcomeOf(send, keyOf, () => this.#submit(topic.plan.name, send, isPosted)));
    }
    return outcomes;
  }

  async #outcomeOf(
    send: Send,
    keyOf: (partition: number) => Key | undefined,
    submit: () => Promise<Receipt>,
  ): Promise<Send> {
    try {
      const receipt = await submit();
      const key = keyOf(receipt.partition);
      // The outcome stays unknown with acks=none, or if a newly added partition has no key yet.
      if (this.#plan.acks === "none" || key === undefined) return send;
      if (this.#plan.acks === "all" && receipt.offset !== undefined)
        this.#context.shared.committed(key, receipt.offset);
      return { ...send, key, offset: receipt.offset ?? null, outcome: "ok" };
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const outcome = error instanceof DeliveryError && error.outcome === "unknown" ? "info" : "fail";
      return { ...send, outcome, error: error.code };
    }
  }

  /** Submits through `post`, the callback API, if `isPosted`; otherwise through `send`. */
  #submit(topic: string, send: Send, isPosted: boolean): Promise<Receipt> {
    const { shared } = this.#context;
    const record = {
      ...recordOf(send.value, paddingBytesMaxOf(shared.configuration, send.value)),
      ...(send.timestampMs === undefined ? {} : { timestamp: send.timestampMs }),
      ...(this.#plan.choosesPartition ? { partition: shared.topics.partitionOf(send.key).partition } : {}),
    };
    if (!isPosted) return this.#producer.send(topic, record);
    return new Promise((resolve, reject) => {
      this.#producer.post(topic, record, (error, receipt) =>
        receipt === undefined ? reject(error) : resolve(receipt),
      );
    });
  }

  /** Replaces a producer that has failed permanently. */
  async #replace(): Promise<void> {
    const { shared, ports } = this.#context;
    shared.world.trace.count("producer.replaced");
    await sleep(ports.clock, replaceMs);
    await this.#producer.close();
    this.#producer = this.#varve.producer(optionsOf(this.#plan));
    this.#number = shared.nextProducer();
  }
}

function ignoreClusterError(error: unknown): void {
  if (!(error instanceof ClusterError)) throw error;
}

function optionsOf(plan: ProducerPlan): ProducerOptions {
  const {
    acks,
    isIdempotent,
    codec,
    lingerMs,
    batchBytes,
    bufferBytes,
    inFlightMax,
    deliveryTimeoutMs,
    requestTimeoutMs,
  } = plan;
  return {
    acks,
    idempotent: isIdempotent,
    compression: codec,
    lingerMs,
    batchBytes,
    bufferBytes,
    inFlightMax,
    deliveryTimeoutMs,
    requestTimeoutMs,
  };
}
