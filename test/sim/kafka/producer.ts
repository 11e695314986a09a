// The simulated Kafka producer: pipelines five requests per broker and retries until the delivery
// timeout. It drains a pipeline before it changes leaders, as librdkafka does.

import type { ErrorCode } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { sleep } from "@varve/runtime";
import { schemas } from "@varve/transport-kafka";
import type { Key, OperationOf, Send, Value } from "../../support/workload/history.ts";
import { recordOf } from "../../support/workload/records.ts";
import type { ProducerPlan } from "../client-plans.ts";
import type { ClientContext, ClientLoop } from "../clients/client.ts";
import { invoke } from "../clients/shared-state.ts";
import { paddingBytesMaxOf } from "../configuration.ts";
import { MetadataCache } from "./metadata-cache.ts";
import { NetworkClient, type Request, type Response } from "./network-client.ts";
import { completeKafka, pickTopic } from "./operations.ts";

const inFlightMax = 5;
const recordsPerBatchMax = 4;
/** The smallest segment size of any topic. */
const batchBytesMax = 16_384;
/** A producer's first batches are a special case for the broker, so producers restart often. */
const restartChance = 0.1;
const acksOnWire = { all: -1, none: 0, leader: 1 } as const;

interface Batch {
  readonly key: Key;
  readonly partition: number;
  readonly sends: readonly Send[];
  readonly bytes: Uint8Array;
  /** The batches before this one, in the same partition and operation. */
  readonly predecessors: readonly Batch[];
  /** "sent" is final with acks=0. */
  state: "pending" | "sent" | "acked" | "out-of-order";
  baseOffset?: number;
}

export function kafkaProducerLoop(plan: ProducerPlan): ClientLoop {
  return async (context) => {
    const { shared, ports, random } = context;
    while (!shared.topics.haveBeenCreated) await sleep(ports.clock, 200);
    while (!shared.isOver()) {
      using client = new NetworkClient(context);
      const producer = new KafkaProducer(client, plan);
      if (plan.isIdempotent) await producer.initProducerId();
      do {
        await producer.send();
        await sleep(ports.clock, random.exponential(plan.pauseMs));
      } while (!shared.isOver() && !random.chance(restartChance));
    }
  };
}

class KafkaProducer {
  readonly #context: ClientContext;
  readonly #client: NetworkClient;
  readonly #metadata: MetadataCache;
  readonly #plan: ProducerPlan;
  /** Identifies the producer in the history. */
  readonly #number: number;
  readonly #nextSequences = new Map<Key, number>();
  #identity: { readonly id: number; epoch: number } | undefined;

  constructor(client: NetworkClient, plan: ProducerPlan) {
    this.#context = client.context;
    this.#client = client;
    this.#metadata = new MetadataCache(client);
    this.#plan = plan;
    this.#number = client.context.shared.nextProducer();
  }

  async initProducerId(): Promise<void> {
    const client = this.#client;
    while (this.#identity === undefined) {
      const response = await client.call(this.#metadata.anyBroker(), "InitProducerId", { transactionalId: null });
      if (client.check("InitProducerId", response?.errorCode) !== "NONE") await client.backOff();
      else this.#identity = { id: response!.producerId, epoch: response!.producerEpoch };
    }
  }

  /** Sends a random number of batches as one history operation. */
  async send(): Promise<void> {
    const { shared, process, random, ports } = this.#context;
    const { acks, isIdempotent, recordsMax, deliveryTimeoutMs } = this.#plan;
    const topic = pickTopic(this.#context);
    const keys = random.chance(0.5) ? [random.pick(topic.keys)] : topic.keys;
    const batches: Batch[] = [];
    for (let left = random.integer(1, recordsMax); left > 0; left -= batches.at(-1)!.sends.length) {
      batches.push(this.#buildBatch(random.pick(keys), batches));
    }
    const value = batches.flatMap(({ sends }) => sends);
    const operation: OperationOf<"send"> = { f: "send", acks, isIdempotent, producer: this.#number, value };
    invoke(shared, process, operation);
    const { name } = topic.plan;
    const deadlineMs = ports.clock.monotonicMs() + deliveryTimeoutMs;
    while (batches.some(isPending) && ports.clock.monotonicMs() < deadlineMs) {
      await this.#metadata.withLeaders(name, batches.filter(isPending), (address, led) =>
        this.#pipeline(address, name, led),
      );
    }
    const isAcked = batches.every(({ state }) => state === "acked");
    completeKafka(this.#context, isAcked ? "ok" : "info", { ...operation, value: batches.flatMap(outcomesOf) });
    if (isAcked || this.#identity === undefined) return;
    // The new epoch fences the abandoned batches (KIP-360).
    this.#identity.epoch += 1;
    this.#nextSequences.clear();
  }

  /** Uses one connection, and stops sending at the first error. @returns false after an error. */
  async #pipeline(address: string, topic: string, batches: readonly Batch[]): Promise<boolean> {
    const client = this.#client;
    const connection = await client.connect(address);
    if (connection === undefined) return false;
    const unsent = new Set(batches);
    const inFlight: { readonly sent: readonly Batch[]; readonly response: Promise<Response<"Produce"> | undefined> }[] =
      [];
    let isHealthy = true;
    while (inFlight.length > 0 || (isHealthy && unsent.size > 0)) {
      const sent = isHealthy && inFlight.length < inFlightMax ? takeSendable(unsent) : [];
      if (sent.length === 0) {
        const oldest = inFlight.shift()!;
        const response = await oldest.response;
        for (const batch of oldest.sent) isHealthy = this.#settle(batch, response) && isHealthy;
      } else if (this.#plan.acks === "none") {
        connection.send(schemas.Produce, client.versions.Produce, this.#request(topic, sent));
        for (const batch of sent) batch.state = "sent";
      } else {
        inFlight.push({
          sent,
          response: client.callOn(connection, "Produce", this.#request(topic, sent), this.#plan.requestTimeoutMs),
        });
      }
    }
    return isHealthy;
  }

  /** @returns whether the batch was acked. */
  #settle(batch: Batch, response: Response<"Produce"> | undefined): boolean {
    const { shared } = this.#context;
    const result = response?.responses[0]?.partitionResponses.find(({ index }) => index === batch.partition);
    const followsFailure = batch.predecessors.some(({ state }) => state !== "acked");
    const hasCause = (error: ErrorCode) =>
      error === "OUT_OF_ORDER_SEQUENCE_NUMBER" && (followsFailure || shared.mayHaveLostData(batch.key));
    const error = this.#client.check("Produce", result?.errorCode, hasCause);
    if (error === "OUT_OF_ORDER_SEQUENCE_NUMBER" && !batch.predecessors.some(isPending)) batch.state = "out-of-order";
    if (error !== "NONE") return false;
    batch.state = "acked";
    batch.baseOffset = result!.baseOffset;
    if (this.#plan.acks === "all") shared.committed(batch.key, batch.baseOffset + batch.sends.length - 1);
    return true;
  }

  #request(name: string, batches: readonly Batch[]): Request<"Produce"> {
    const partitionData = batches.map(({ partition, bytes }) => ({ index: partition, records: [bytes] }));
    const topicData = [{ name, topicId: this.#metadata.topicId(name), partitionData }];
    return { acks: acksOnWire[this.#plan.acks], timeoutMs: this.#plan.requestTimeoutMs, topicData };
  }

  #buildBatch(key: Key, earlier: readonly Batch[]): Batch {
    const { shared, random, ports } = this.#context;
    const { topic, partition } = shared.topics.partitionOf(key);
    const builder = new BatchBuilder({ bytesTarget: batchBytesMax, bytesMax: batchBytesMax }, ports.compression);
    const sends = Array.from({ length: random.integer(1, recordsPerBatchMax) }, (): Send => {
      const send = { key, value: this.#nextSmallValue(), offset: null, outcome: "info" } as const;
      const timestampMs = ports.clock.wallMs() + random.integer(-20, 20);
      const record = recordOf(send.value, shared.configuration.paddingBytesMax);
      const headers = record.headers.map(([name, value]) => ({ key: name, value }));
      builder.append(timestampMs, record.key, record.value, headers);
      if (topic.plan.isLogAppendTime) return send;
      shared.timestamps.set(send.value, timestampMs);
      return { ...send, timestampMs };
    });
    const baseSequence = this.#nextSequences.get(key) ?? 0;
    this.#nextSequences.set(key, baseSequence + sends.length);
    const bytes = builder.finish({
      codec: this.#plan.codec,
      producer: this.#identity && { ...this.#identity, baseSequence },
    });
    return {
      key,
      partition,
      sends,
      bytes,
      predecessors: earlier.filter((batch) => batch.key === key),
      state: "pending",
    };
  }

  /** Skips the values whose records may exceed a segment, so that no size error is justified. */
  #nextSmallValue(): Value {
    const { configuration, nextValue } = this.#context.shared;
    const value = nextValue();
    return paddingBytesMaxOf(configuration, value) === configuration.paddingBytesMax ? value : this.#nextSmallValue();
  }
}

function isPending({ state }: Batch): boolean {
  return state === "pending";
}

/** Takes each partition's next batch, unless it would push a pending one out of the five that the broker remembers. */
function takeSendable(unsent: Set<Batch>): readonly Batch[] {
  const sendable = [...unsent].filter(
    ({ predecessors }) =>
      !predecessors.some((batch) => unsent.has(batch)) && !predecessors.slice(0, 1 - inFlightMax).some(isPending),
  );
  for (const batch of sendable) unsent.delete(batch);
  return sendable;
}

/** No outcome is "fail": even NOT_LEADER_OR_FOLLOWER can follow an append. */
function outcomesOf({ sends, state, baseOffset }: Batch): readonly Send[] {
  if (state === "sent") return sends;
  if (state === "acked") return sends.map((send, at) => ({ ...send, offset: baseOffset! + at, outcome: "ok" }));
  return sends.map((send) => ({
    ...send,
    error: state === "pending" ? "REQUEST_TIMED_OUT" : "OUT_OF_ORDER_SEQUENCE_NUMBER",
  }));
}
