// Produce. Unlike Kafka, the connection does not wait for the ack before it starts the next request,
// so pipelined requests share one group commit.

import type { Acks, ProduceEntry, TransactionalWrite } from "@varve/api";
import { type ErrorCode, type Failure, topicNameLengthMax } from "@varve/model";
import { runInSteps, TimeSlicer, turn } from "@varve/runtime";
import type { Handler, RequestContext } from "../../handler.ts";
import { errorTextLengthMax, produceTimeoutMsMax } from "../../limits.ts";
import { Produce } from "../../schemas/index.ts";
import { mapTopics, StepCounter } from "../../steps.ts";
import { ProtocolError } from "../../wire/protocol-error.ts";
import { errorText } from "../error-text.ts";
import { earlyDenial } from "../permissions.ts";
import { errorNumber } from "../values.ts";
import { isFirstBatch } from "./first-batch-guard.ts";
import { fillMaxTimestamp, lacksMaxTimestamp } from "./max-timestamp.ts";
import { awaitNewPartitions } from "./new-partitions.ts";
import { PartitionCall } from "./partition-call.ts";
import { partitionError } from "./partition-errors.ts";

const acksByNumber: ReadonlyMap<number, Acks> = new Map([
  [-1, "all"],
  [0, "none"],
  [1, "leader"],
]);
const invalidAcks: Failure = { code: "INVALID_REQUIRED_ACKS", message: "acks must be -1, 0 or 1" };
const unknownPartition: Failure = { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "the partition does not exist" };
const noBatch = new Uint8Array(0);

export const produce: Handler<typeof Produce> = {
  schema: Produce,
  // Older librdkafka compresses only if version 0 is advertised (KAFKA-18659). 0 to 2 are rejected.
  versions: { min: 0, max: Produce.versions.max },
  async handle(request, context) {
    const { api, version, firstBatches, signal, clock, throttle, produceQuota, allowPipelining } = context;
    if (throttle.inheritDebt(produceQuota) > 0) await throttle.unmuted();
    // Charging before the append keeps pipelined requests from starting.
    const throttleTimeMs = throttle.charge(produceQuota, context.requestBytes);
    const creating = awaitNewPartitions(request.topicData, context);
    if (creating !== undefined) await creating;
    const acks = acksByNumber.get(request.acks);
    const call = new PartitionCall<ProduceEntry>(context, "write");
    let hasFirstBatch = false;
    let slicer: TimeSlicer | undefined;
    const steps = new StepCounter();
    for (const { name, topicId, partitionData } of request.topicData) {
      if (steps.isDue()) await turn(clock);
      const topic = version >= 13 ? { topicId } : { name };
      for (const { index, records } of partitionData) {
        if (steps.isDue()) await turn(clock);
        const batch = records?.[0] ?? noBatch;
        let unreadable: Failure | undefined;
        if (lacksMaxTimestamp(batch) && acks !== undefined) {
          // Each such batch is decompressed. No later request can overtake before `allowPipelining`.
          slicer ??= new TimeSlicer(clock);
          if (slicer.shouldYield) await slicer.yieldNow();
          const filling = completeBatch(topic, index, batch, context);
          unreadable = filling instanceof Promise ? await filling : filling;
        }
        hasFirstBatch ||= isFirstBatch(batch);
        const awaitsFirstBatch =
          firstBatches.hasRejections && firstBatches.awaitsFirstBatch(`${name || topicId}-${index}`, batch);
        if (acks === undefined) call.reject(topic, invalidAcks);
        else call.add(topic, index, (id) => unreadable ?? { id, batch, leaderEpoch: undefined, awaitsFirstBatch });
      }
    }
    // As in Kafka, the timeout bounds only the wait for replicas.
    const timeoutMs =
      acks === "all" && request.timeoutMs > 0 ? Math.min(request.timeoutMs, produceTimeoutMsMax) : produceTimeoutMsMax;
    const { transactionalId } = request;
    const transaction: TransactionalWrite | undefined = transactionalId
      ? { transactionalId, protocol: version >= 12 ? 2 : 1 }
      : undefined;
    const appending = call.run((entries) =>
      api.produce({ acks: acks ?? "all", timeoutMs, entries, transaction }, signal),
    );
    if (!hasFirstBatch) allowPipelining();
    const nextResult = await appending;

    let errorTextLength = 0;
    const responses = await mapTopics(
      clock,
      request.topicData,
      ({ partitionData }) => partitionData,
      ({ index, records }, { name, topicId }) => {
        const result = nextResult();
        const batch = records?.[0] ?? noBatch;
        if (isFirstBatch(batch) && name.length <= topicNameLengthMax)
          firstBatches.settle(`${name || topicId}-${index}`, batch, result);
        if (result.kind === "stored")
          return {
            index,
            baseOffset: result.baseOffset,
            logAppendTimeMs: result.appendTimeMs,
            logStartOffset: result.logStart,
          };
        const failure = context.sequenceGaps.report(`${name || topicId}-${index}`, batch, result.failure);
        const { code, message } = failure;
        // Closing is the only way to make an acks=0 producer refresh its metadata.
        if (acks === "none") throw new ProtocolError(`a write with acks=0 failed with ${code}: ${message}`);
        const text = errorText(failure);
        errorTextLength += text.length;
        const errorMessage = errorTextLength <= errorTextLengthMax ? text : null;
        return { index, errorCode: produceError(code, version), errorMessage, baseOffset: -1 };
      },
      ({ name, topicId }, partitionResponses) => ({ name, topicId, partitionResponses }),
    );
    return acks === "none" ? undefined : { responses, throttleTimeMs };
  },
};

/** Sets the batch's max timestamp, if the client may write to the partition. */
function completeBatch(
  reference: Parameters<RequestContext["api"]["findTopic"]>[0],
  partition: number,
  batch: Uint8Array,
  context: RequestContext,
): Failure | undefined | Promise<Failure | undefined> {
  const topic = context.api.findTopic(reference);
  if (topic === undefined || partition < 0 || partition >= topic.partitionCount) return unknownPartition;
  const denial = earlyDenial(context, "write", { type: "topic", name: topic.name });
  return denial ?? runInSteps(context.clock, fillMaxTimestamp(batch, context.compression));
}

function produceError(code: ErrorCode, version: number): number {
  if (code === "TRANSACTION_ABORTABLE" && version < 11) return errorNumber("INVALID_TXN_STATE");
  const expected: ErrorCode[] = [
    "CORRUPT_MESSAGE",
    "REQUEST_TIMED_OUT",
    "NOT_ENOUGH_REPLICAS",
    "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
  ];
  if (version >= 4) expected.push("KAFKA_STORAGE_ERROR");
  if (version >= 13) expected.push("UNKNOWN_TOPIC_ID");
  return partitionError(code, expected);
}
