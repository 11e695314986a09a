// Follows the topic in which Confluent Schema Registry stores its schemas.

import type { ImportedVersion, Outcome, SourceSchemas } from "@varve/api";
import { ClusterError, errorName, type Offset, offsetZero, type TopicId } from "@varve/model";
import { attributesOf, isControl, lastOffsetOf, readRecords, walkBatches } from "@varve/record";
import { releaseAll, Semaphore } from "@varve/runtime";
import { requestTimeoutMs, type SourceBrokers } from "./brokers.ts";
import type { SourcePorts } from "./handshake.ts";
import { describeBounds, fetchBatches } from "./partitions.ts";
import { RegistryState } from "./registry-state.ts";
import { readMetadata, toSourceTopic } from "./topics.ts";

const topicName = "_schemas";
const limits = { maxWaitMs: 0, maxBytes: 1_048_576, partitionBytesMax: 1_048_576 };

export class RegistryReader {
  readonly #ports: SourcePorts;
  readonly #brokers: SourceBrokers;
  readonly #lock = new Semaphore(1);
  #state = new RegistryState();
  #topicId: TopicId | undefined;
  #next = offsetZero;

  constructor(ports: SourcePorts, brokers: SourceBrokers) {
    this.#ports = ports;
    this.#brokers = brokers;
  }

  /** Reads the source's schemas. It continues where the last call stopped, even if that one failed. */
  read(signal: AbortSignal): Promise<SourceSchemas> {
    return this.#lock.run(() => this.#catchUp(signal).then(() => this.#state.describe()), signal);
  }

  /** Whether the source has permanently deleted a schema version, as of the last `read`. */
  hasDeleted(version: ImportedVersion): boolean {
    return this.#state.hasDeleted(version);
  }

  async #catchUp(signal: AbortSignal): Promise<void> {
    const { clock } = this.#ports;
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    const [topic] = (await readMetadata(this.#brokers, [topicName], signal)).topics;
    if (topic === undefined || errorName(topic.errorCode) === "UNKNOWN_TOPIC_OR_PARTITION")
      throw new ClusterError(
        "UNKNOWN_TOPIC_OR_PARTITION",
        `the source has no topic ${topicName}; does a schema registry use it?`,
      );
    const { topicId, partitions } = toSourceTopic(topic);
    const [first] = partitions;
    if (first?.leader === undefined)
      throw new ClusterError("LEADER_NOT_AVAILABLE", `the source's topic ${topicName} has no leader`);
    const leader = { brokers: this.#brokers, nodeId: first.leader, signal };
    const partition = { id: { topicId, partition: 0 }, topicName, leaderEpoch: first.leaderEpoch };
    const { logStart, highWatermark } = onlyValue(await describeBounds(leader, [partition]));
    if (topicId !== this.#topicId || this.#next < logStart || this.#next > highWatermark) {
      this.#state = new RegistryState();
      this.#topicId = topicId;
      this.#next = logStart;
    }
    while (this.#next < highWatermark) {
      const from = this.#next;
      const { chunks } = onlyValue(await fetchBatches(leader, [{ ...partition, from }], limits));
      try {
        for (const chunk of chunks) walkBatches(chunk, (at) => this.#applyBatch(chunk, at));
      } finally {
        releaseAll(chunks);
      }
      if (this.#next === from || clock.monotonicMs() > deadlineMs)
        throw new ClusterError(
          "REQUEST_TIMED_OUT",
          `the source's topic ${topicName} is read up to offset ${this.#next} of ${highWatermark}`,
        );
    }
  }

  #applyBatch(bytes: Uint8Array, at: number): void {
    if (!isControl(attributesOf(bytes, at))) {
      for (const { offset, key, value } of readRecords(bytes, at, this.#ports.compression))
        if (offset >= this.#next) this.#state.apply(key, value);
    }
    this.#next = Math.max(this.#next, lastOffsetOf(bytes, at) + 1) as Offset;
  }
}

function onlyValue<Value>(outcomes: readonly Outcome<Value>[]): Value {
  const outcome = outcomes[0]!;
  if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
  return outcome.value;
}
