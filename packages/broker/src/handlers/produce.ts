// Handles Produce: validates and appends each batch, then responds as `acks` requires.
// Batches are appended or queued synchronously, so log order matches call order. A request whose
// batches take long to check is delayed, with the later requests for its partitions.

import type { Acks, ProduceEntry, ProduceRequest, ProduceResult } from "@varve/api";
import type { WriteClass } from "@varve/log";
import type { Failure, Offset, Steps } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import {
  attributesOf,
  checkCompressedRecords,
  checkProducedBatch,
  codecOf,
  isTransactional,
  type ProduceBounds,
  producerEpochOf,
  producerIdOf,
} from "@varve/record";
import { finishInSteps, release, releaseAll, retain, retainAll, TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { internalTopicFailure, isInternal } from "../coordinators/internal-topic.ts";
import { confirmReadOnly, readOnlyFailure } from "../local-logs/read-only.ts";
import type { GatedBatch, WriteGate } from "../transactions/write-gate.ts";
import { classOfBatch } from "../write-class.ts";
import { growthFailure } from "./growth-check.ts";
import { PendingProduce, stuckCommitFailure } from "./pending-produce.ts";
import { delayWrite, hasDelayedWrite } from "./produce-order.ts";

type Target = Pick<GatedBatch, "partition" | "leadership">;

/** Checks a partition just before a batch is appended, and returns the error if the append must not happen. */
export type AppendCheck = (partition: Partition, leadership: Leadership) => Failure | undefined;

const outsideTransaction: Failure = {
  code: "INVALID_REQUEST",
  message: "a transactional batch needs a transactional id and acks=all",
};
const beforeFirstBatch: Failure = {
  code: "NOT_LEADER_OR_FOLLOWER",
  message: "the producer's first batch failed and must be retried first",
};
const mixedProducers: Failure = {
  code: "INVALID_RECORD",
  message: "a request's transactional batches must share a producer id and epoch",
};

/**
 * Handles a produce request. Borrows the request's batches until it returns, and retains those that must wait.
 * @param gate verifies transactional batches. Without it, they are rejected.
 * @param condition is checked for each other batch.
 */
export function produce(
  context: BrokerContext,
  received: ProduceRequest,
  gate?: WriteGate,
  condition?: AppendCheck,
): Promise<readonly ProduceResult[]> {
  const request = received.acks === "none" ? withoutFences(received) : received;
  return new Promise((resolve, reject) => {
    const pending = new PendingProduce(context, request, resolve);
    const { acks, entries } = request;
    const targets = entries.map((entry) => validate(context, acks, entry));
    const unfinished = startRecordChecks(context, entries, targets);
    if (unfinished === undefined && !targets.some(isBehindDelayedWrite))
      submit(context, request, targets, pending, gate, condition);
    else {
      const partitions = targets.flatMap((target) => ("code" in target ? [] : target.partition));
      const batches = entries.map(({ batch }) => batch);
      retainAll(batches);
      delayWrite(partitions, async () => {
        for (const [index, check] of unfinished ?? []) {
          if (!pending.isSettled(index))
            targets[index] = (await finishInSteps(context.clock, check)) ?? targets[index]!;
        }
        const current = targets.map((target, index) =>
          "code" in target ? target : findTarget(context, acks, entries[index]!),
        );
        submit(context, request, current, pending, gate, condition);
      })
        .catch(reject)
        .finally(() => releaseAll(batches));
    }
    pending.markSubmitted();
  });
}

/** With acks "none" no response tells the client that its metadata is stale, so a rejection would only lose records. */
function withoutFences(request: ProduceRequest): ProduceRequest {
  const entries = request.entries.map((entry) => ({ ...entry, leaderEpoch: undefined, placedUnder: undefined }));
  return { ...request, entries };
}

function isBehindDelayedWrite(target: Failure | Target): boolean {
  return !("code" in target) && hasDelayedWrite(target.partition);
}

/**
 * Validates the records inside a produce request's compressed batches, for one short slice of CPU time, and writes
 * each failure into `targets`.
 * @returns the unfinished validations, by the index of their request entry.
 */
function startRecordChecks(
  context: BrokerContext,
  entries: readonly ProduceEntry[],
  targets: (Failure | Target)[],
): Map<number, Steps<Failure | undefined>> | undefined {
  const { clock, compression } = context;
  let unfinished: Map<number, Steps<Failure | undefined>> | undefined;
  let slicer: TimeSlicer | undefined;
  for (let index = 0; index < entries.length; index += 1) {
    const target = targets[index]!;
    if ("code" in target) continue;
    const { batch } = entries[index]!;
    if (codecOf(attributesOf(batch, 0)) === "none") continue;
    const check = checkCompressedRecords(
      batch,
      boundsOf(context, target.partition),
      target.partition.config["cleanup.policy"].includes("compact"),
      clock.wallMs(),
      compression,
    );
    if (check === undefined) continue;
    slicer ??= new TimeSlicer(clock);
    const step = slicer.shouldYield ? undefined : check.next();
    if (step?.done === true) targets[index] = step.value ?? target;
    else {
      unfinished ??= new Map();
      unfinished.set(index, check);
    }
  }
  return unfinished;
}

function submit(
  context: BrokerContext,
  { acks, entries, transaction }: ProduceRequest,
  targets: readonly (Failure | Target)[],
  pending: PendingProduce,
  gate: WriteGate | undefined,
  condition: AppendCheck | undefined,
): void {
  const gated: GatedBatch[] = [];
  for (let index = 0; index < entries.length; index += 1) {
    if (pending.isSettled(index)) continue;
    const entry = entries[index]!;
    const target = targets[index]!;
    if ("code" in target) failEntry(context, entry, target, index, pending);
    else if (!isTransactional(attributesOf(entry.batch, 0)))
      write(context, acks, entry, target.partition, index, pending, condition);
    else if (gate === undefined || transaction === undefined || acks !== "all") pending.fail(index, outsideTransaction);
    else if (gated.length > 0 && !isSameProducer(gated[0]!.batch, entry.batch)) pending.fail(index, mixedProducers);
    else {
      const check: AppendCheck = (partition, leadership) => gate.check(partition, leadership, transaction, entry.batch);
      const proceed = (failure: Failure | undefined) => {
        if (!pending.isSettled(index)) {
          if (failure === undefined) write(context, acks, entry, target.partition, index, pending, check);
          else pending.fail(index, failure);
        }
        release(entry.batch);
      };
      retain(entry.batch);
      gated.push({ ...target, batch: entry.batch, proceed });
    }
  }
  if (transaction !== undefined && gated.length > 0) gate?.admit(transaction, gated);
}

function failEntry(
  context: BrokerContext,
  { id }: ProduceEntry,
  failure: Failure,
  index: number,
  pending: PendingProduce,
): void {
  const isReadOnly = failure.code === "POLICY_VIOLATION" && context.partitions.get(id)?.config["mirror.name"];
  if (!isReadOnly) return pending.fail(index, failure);
  void confirmReadOnly(context, id).then((confirmed) => pending.isSettled(index) || pending.fail(index, confirmed));
}

function isSameProducer(one: Uint8Array, other: Uint8Array): boolean {
  return producerIdOf(one, 0) === producerIdOf(other, 0) && producerEpochOf(one, 0) === producerEpochOf(other, 0);
}

function knowsProducer({ log }: Partition, batch: Uint8Array): boolean {
  return log.producer(producerIdOf(batch, 0))?.epoch === producerEpochOf(batch, 0);
}

function write(
  context: BrokerContext,
  acks: Acks,
  entry: ProduceEntry,
  partition: Partition,
  index: number,
  pending: PendingProduce,
  check?: AppendCheck,
): void {
  let isRetained = false;
  const stopWaiting = () => {
    if (isRetained) release(entry.batch);
    isRetained = false;
  };
  const admission = partition.whenWritable(entry.batch.length, () => {
    append(context, acks, entry, index, pending, check);
    stopWaiting();
  });
  if (admission.kind === "waits") {
    retain(entry.batch);
    isRetained = true;
    pending.waitsFor({
      cancel() {
        admission.cancel();
        stopWaiting();
      },
    });
  }
  if (admission.kind === "refused") {
    pending.fail(index, {
      code: "THROTTLING_QUOTA_EXCEEDED",
      message: `${partition.topicName}-${entry.id.partition}: too many writes are waiting for the disk`,
    });
  }
}

/**
 * Validates one partition's batch of a produce request. Returns the local partition, or the reason to reject the
 * batch.
 */
function validate(context: BrokerContext, acks: Acks, entry: ProduceEntry): Failure | Target {
  const target = findTarget(context, acks, entry);
  if ("code" in target) return target;
  const failure = checkProducedBatch(
    entry.batch,
    boundsOf(context, target.partition),
    context.clock.wallMs(),
    context.compression,
  );
  if (failure === undefined) {
    const rejection = context.logs.rejectionOf(writeClassOf(context, entry));
    if (rejection !== undefined) return { ...rejection, details: { reason: "disk-full" } };
    return (
      context.backlogRejection(target.partition, entry.batch) ??
      context.segmentMemory.rejectionOf(target.partition, entry.batch.length) ??
      target
    );
  }
  // When a laptop wakes, the producer's clock has leapt too. Its retry comes after the nodes have confirmed that.
  if (failure.code === "INVALID_TIMESTAMP" && context.clock.hasPendingLeap)
    return {
      code: "NOT_LEADER_OR_FOLLOWER",
      message: "the broker's clock has leapt, and is being compared with its peers'",
    };
  if (failure.details?.reason !== "max.message.bytes") return failure;
  // Without this, the SDK of 0.5.0 sends a batch with a very high compression ratio uncompressed.
  return { ...failure, details: { ...failure.details, allowsAnyRatio: true } };
}

function boundsOf({ metadata }: BrokerContext, { id, config, batchBounds }: Partition): ProduceBounds {
  if (!config["key.index"]) return batchBounds;
  const partitionCount = metadata.image.topics.get(id.topicId)?.partitions.size ?? 1;
  return { ...batchBounds, placement: { partition: id.partition, partitionCount } };
}

function findTarget(context: BrokerContext, acks: Acks, entry: ProduceEntry): Failure | Target {
  const led = context.partitions.led(entry.id, entry.leaderEpoch);
  if (led.kind === "failed") return led.failure;
  if (isInternal(context.metadata.image, led.partition.topicName)) return internalTopicFailure(led.partition.topicName);
  const tooFew = acks === "all" ? led.leadership.tooFewInSync : undefined;
  return readOnlyFailure(context.metadata.image, led.partition) ?? context.link.orphaned ?? tooFew ?? led;
}

/**
 * Classifies a produced batch, to decide whether it may use the free space that a nearly full disk keeps in
 * reserve. The batch is decoded only while the disk is nearly full.
 */
function writeClassOf({ logs, compression }: BrokerContext, { batch }: ProduceEntry): WriteClass {
  return logs.writeRejection === undefined ? "user" : classOfBatch(batch, compression);
}

function append(
  context: BrokerContext,
  acks: Acks,
  entry: ProduceEntry,
  index: number,
  pending: PendingProduce,
  check?: AppendCheck,
): void {
  // Check again: leadership or the ISR may have changed while the append was queued.
  const led = context.partitions.led(entry.id, entry.leaderEpoch);
  if (led.kind === "failed") return pending.fail(index, led.failure);
  const { leadership, partition } = led;
  const isIdempotent = producerIdOf(entry.batch, 0) >= 0;
  const failure =
    readOnlyFailure(context.metadata.image, partition) ??
    (acks === "all" ? leadership.tooFewInSync : undefined) ??
    (acks === "all" && !isIdempotent ? stuckCommitFailure(leadership) : undefined) ??
    check?.(partition, leadership) ??
    growthFailure(context.metadata.image, partition, entry);
  if (failure !== undefined) return pending.fail(index, failure);
  if (entry.awaitsFirstBatch && !knowsProducer(partition, entry.batch)) return pending.fail(index, beforeFirstBatch);
  const result = leadership.append(entry.batch, context.clock.wallMs(), writeClassOf(context, entry));
  if (result.kind === "refused") return pending.fail(index, result.failure);
  if (result.kind === "appended") {
    const records = result.lastOffset - result.baseOffset + 1;
    context.metrics.producedRecords.add(records);
    context.metrics.producedBatches.add(1);
    context.metrics.producedBytes.add(entry.batch.length);
    const totals = context.metrics.topics.of(entry.id.topicId);
    totals.producedRecords += records;
    totals.producedBytes += entry.batch.length;
  }
  const appendTimeMs = partition.config["message.timestamp.type"] === "LogAppendTime" ? result.appendTimeMs : undefined;
  const stored: ProduceResult = {
    kind: "stored",
    baseOffset: result.baseOffset,
    appendTimeMs,
    logStart: partition.history.logStart,
  };
  if (acks === "all") whenCommitted(leadership, result.lastOffset, stored, index, pending, isIdempotent);
  else pending.settle(index, stored);
}

function whenCommitted(
  leadership: Leadership,
  lastOffset: Offset,
  stored: ProduceResult,
  index: number,
  pending: PendingProduce,
  isIdempotent: boolean,
): void {
  const end = (lastOffset + 1) as Offset;
  const wait = leadership.whenCommitted(end, (failure) => {
    if (failure === undefined) pending.settle(index, stored);
    else pending.fail(index, failure);
  });
  if (wait !== undefined) pending.waitsForCommit({ entry: index, leadership, end, wait, isIdempotent });
}
