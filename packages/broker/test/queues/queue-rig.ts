// A single broker with the topics `orders` and `dlq`, and short forms of the queue calls of group `g`.

import { queueTopicName } from "@varve/model";
import { BatchBuilder, batchSize, leaderEpochOf, readRecords } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { machine, orders, partitionRecord, signal, topicId, topicRecords, withBroker } from "../broker-rig.ts";
import { FakeController } from "../fake-controller.ts";

export const dlq = topicId(8);
export const setting = (id, key, value) => ({ kind: "topic-config", topicId: id, key, value });
export const newEpoch = (id, leaderEpoch) => ({
  ...partitionRecord({ topicId: id, leaderEpoch, partitionEpoch: 1 }),
  kind: "partition-change",
});
export const stateTopic = topicId(9);

export function controllerWith(partitions = 1): FakeController {
  const state = [...topicRecords(stateTopic, queueTopicName), setting(stateTopic, "cleanup.policy", "compact")];
  return new FakeController([...topicRecords(orders, "orders", partitions), ...topicRecords(dlq, "dlq"), ...state]);
}

function recordsOf(bytes) {
  const records = [];
  for (let at = 0; at < bytes.length; at += batchSize(bytes, at))
    records.push(...readRecords(bytes, at, nodeCompression));
  return records.map(({ offset, value, headers }) => ({
    offset,
    value: String(Buffer.from(value)),
    headers: Object.fromEntries(headers.map((header) => [header.key, String(Buffer.from(header.value))])),
  }));
}

class QueueRig {
  constructor(rig, host, { clock, metrics }) {
    Object.assign(this, rig, { host, clock, metrics, api: rig.broker.queueApi });
  }

  get warnings() {
    return this.host.machine.logBook.lines.filter(({ level }) => level === "warn").map(({ message }) => message);
  }

  get partition() {
    return [...this.broker.partitions()].find(({ topicName }) => topicName === "orders");
  }

  /** Bypasses the checks of Produce. */
  async appendUnchecked(batch) {
    this.partition.led().leadership.append(batch, this.clock.wallMs());
    await this.sleep(200);
  }

  /** @param records values, or objects with a value, key and headers. */
  async send(records, { partition = 0, codec = "none" } = {}) {
    const builder = new BatchBuilder({ bytesTarget: 1e8, bytesMax: 1e8 }, nodeCompression);
    for (const record of records) {
      const { key = null, value = "", headers = {} } = typeof record === "string" ? { value: record } : record;
      const fields = Object.entries(headers).map(([name, text]) => ({ key: name, value: String(text) }));
      builder.append(this.clock.wallMs(), key, value, fields);
    }
    await this.sendBatch(builder.finish({ codec }), partition);
  }

  async sendBatch(batch, partition = 0) {
    const entries = [{ id: { topicId: orders, partition }, leaderEpoch: undefined, batch }];
    const [result] = await this.broker.api(0).produce({ acks: "all", timeoutMs: 1_000, entries }, signal);
    if (result.kind === "failed") throw new Error(result.failure.message);
  }

  configure(settings) {
    const set = new Map(Object.entries(settings).map(([key, value]) => [key, String(value)]));
    return this.api.alterQueueConfig({ groupId: "g", set, unset: [], validateOnly: false }, signal);
  }

  /** The jobs of all partitions. Rejects with the first failure. */
  async acquire({ partitions = [0], signal: callSignal = signal, ...request } = {}) {
    const defaults = { groupId: "g", memberId: "a", from: "earliest", maxRecords: 100, maxBytes: 1e6, maxWaitMs: 0 };
    const ids = partitions.map((partition) => ({ topicId: orders, partition }));
    const outcomes = await this.api.acquire({ ...defaults, ...request, partitions: ids }, callSignal);
    return outcomes.flatMap(({ failure, value }, at) => {
      if (failure !== undefined) throw failure;
      const countOf = (offset) =>
        value.ranges.find((range) => range.firstOffset <= offset && offset <= range.lastOffset).deliveryCount;
      return value.chunks.flatMap(recordsOf).map((record) => ({
        ...record,
        partition: partitions[at],
        count: countOf(record.offset),
      }));
    });
  }

  /** Acquires one job, and returns the leader epoch of its batch. */
  async acquireEpoch() {
    const request = { groupId: "g", memberId: "a", from: "earliest", maxRecords: 1, maxBytes: 1e6, maxWaitMs: 0 };
    const partitions = [{ topicId: orders, partition: 0 }];
    const [{ value }] = await this.api.acquire({ ...request, partitions, storedCodecs: ["none"] }, signal);
    return leaderEpochOf(value.chunks[0], 0);
  }

  async values(request) {
    return (await this.acquire(request)).map(({ value }) => value);
  }

  /** @returns the error code, if any. */
  async ack(offset, kind = "accept", { memberId = "a", lastOffset = offset, leaderEpoch, ...action } = {}) {
    const acknowledgement = {
      id: { topicId: orders, partition: 0 },
      firstOffset: offset,
      lastOffset,
      leaderEpoch,
      action: { kind, cause: "", ...action },
    };
    const [outcome] = await this.api.acknowledge(
      { groupId: "g", memberId, acknowledgements: [acknowledgement] },
      signal,
    );
    return outcome.failure?.code;
  }

  start(from = "earliest") {
    return this.api.startQueue("g", { topicId: orders, partition: 0 }, from, undefined, signal);
  }

  async status() {
    return (await this.api.describeQueue("g", signal)).partitions[0].status.value;
  }

  async states() {
    const jobs = await this.api.peekQueue("g", { topicId: orders, partition: 0 }, 0, 100, signal);
    return jobs.map(({ offset, state }) => `${offset} ${state}`);
  }

  async deadLetters(id = dlq) {
    const entries = [{ id: { topicId: id, partition: 0 }, from: 0, maxBytes: 1e7, leaderEpoch: undefined }];
    const [{ chunks }] = await this.broker.api(0).fetch({ maxWaitMs: 0, minBytes: 0, maxBytes: 1e7, entries }, signal);
    return chunks.flatMap(recordsOf);
  }
}

export function withJobs(script, partitions = 1) {
  return withQueues(script, { controller: controllerWith(partitions) });
}

export function withQueues(script, { controller = controllerWith(), host = machine(), ...options } = {}) {
  let ports: object;
  const run = (body) =>
    host.run((given) => {
      ports = given;
      return body(given);
    });
  return withBroker({ run }, controller, (rig) => script(new QueueRig(rig, host, ports)), options);
}
