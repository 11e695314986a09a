// A receipt names one delivery of a job, so that any node can acknowledge it. It grants nothing:
// the node checks the caller's permissions, and the partition's leader the lock.

import type { JobLocation } from "@varve/client";
import { ClusterError, latin1OfBase64, standardBase64Of, toBase64, toOffset, toTopicId } from "@varve/model";

const int32Max = 2_147_483_647;
const layout = /^([\w.-]{1,249}) ([\w-]{22}) (\d{1,9}) (\d{1,15}) ([\w-]{22}) (\d{1,5})(?: (\d{1,10}))?$/;

export function encodeReceipt(location: JobLocation): string {
  const { topic, topicId, partition, offset, memberId, deliveryCount, leaderEpoch = -1 } = location;
  const epoch = leaderEpoch >= 0 ? [leaderEpoch] : [];
  const base64 = toBase64([topic, topicId, partition, offset, memberId, deliveryCount, ...epoch].join(" "));
  return base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/**
 * Parses a receipt into the delivery that it names.
 * @param index the receipt's position in the request, for the error message.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function decodeReceipt(receipt: string, index: number): JobLocation {
  try {
    const [, topic, topicId, partition, offset, memberId, deliveryCount, leaderEpoch] = layout.exec(
      latin1OfBase64(standardBase64Of(receipt)),
    )!;
    return {
      topic: topic!,
      topicId: toTopicId(topicId!),
      partition: Number(partition),
      offset: toOffset(Number(offset)),
      memberId: memberId!,
      deliveryCount: Number(deliveryCount),
      leaderEpoch: leaderEpoch === undefined ? undefined : Math.min(Number(leaderEpoch), int32Max),
    };
  } catch {
    throw new ClusterError("INVALID_REQUEST", `receipts.${index} is not the receipt of a job`);
  }
}
