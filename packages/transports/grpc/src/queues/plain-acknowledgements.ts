// Reads the usual AcknowledgeRequest of a subscription in place: accepts without a report, by the stream's member.

import type { Acknowledgement } from "@varve/api";
import { acknowledgementsMax, type Offset, type TopicId, type TopicIds } from "@varve/model";
import { jobActions } from "@varve/proto";
import { WireReader } from "../wire/wire-reader.ts";

const acknowledgementsTag = 0x1a;
const tags = {
  topicId: 0x0a,
  partition: 0x10,
  firstOffset: 0x18,
  lastOffset: 0x20,
  action: 0x28,
  deliveryCount: 0x30,
  leaderEpoch: 0x98,
};
const accept = { kind: "accept" } as const;

/**
 * Quickly decodes the usual acknowledge request, in which the stream's member only accepts jobs, without a report.
 * @returns undefined for any other, which needs the general decoder.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function decodePlainAcknowledgements(bytes: Uint8Array, topicIds: TopicIds): Acknowledgement[] | undefined {
  const reader = new WireReader(bytes);
  let acknowledgements: Acknowledgement[] | undefined;
  while (reader.more) {
    const next = reader.tag() === acknowledgementsTag ? decodeAccept(reader, topicIds) : undefined;
    if (next === undefined || acknowledgements?.length === acknowledgementsMax) return undefined;
    if (acknowledgements === undefined) acknowledgements = [next];
    else acknowledgements.push(next);
  }
  return acknowledgements;
}

function decodeAccept(reader: WireReader, topicIds: TopicIds): Acknowledgement | undefined {
  const outer = reader.enter();
  let topicId: TopicId | undefined;
  let partition = 0;
  let firstOffset = 0 as Offset;
  let lastOffset = 0 as Offset;
  let action = 0;
  let deliveryCount: number | undefined;
  let leaderEpoch: number | undefined;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === tags.topicId) topicId = reader.topicId(topicIds);
    else if (tag === tags.partition) partition = reader.int32();
    else if (tag === tags.firstOffset) firstOffset = reader.int64() as Offset;
    else if (tag === tags.lastOffset) lastOffset = reader.int64() as Offset;
    else if (tag === tags.action) action = reader.int32();
    else if (tag === tags.deliveryCount) deliveryCount = reader.int32();
    else if (tag === tags.leaderEpoch) leaderEpoch = reader.int32();
    else return undefined;
  }
  reader.leave(outer);
  const isValid = partition >= 0 && firstOffset >= 0 && firstOffset <= lastOffset;
  if (topicId === undefined || !isValid || action !== jobActions.JOB_ACTION_ACCEPT) return undefined;
  return { id: { topicId, partition }, firstOffset, lastOffset, action: accept, deliveryCount, leaderEpoch };
}
