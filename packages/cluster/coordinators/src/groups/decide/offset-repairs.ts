// Starts and ends repairs, which give a running group some of its finished records again.

import { type CommitOffsetsRequest, type Outcome, repairTextMax, staticLeaveEpoch } from "@varve/api";
import { ClusterError, featureLevels, type TopicId } from "@varve/model";
import type { Decision } from "../../shard/index.ts";
import type { GroupRecord } from "../records/record.ts";
import { existingGroup, type Group, type Groups, isClassic, offsetKey } from "../state.ts";
import { checkCommit, checkCommitSize } from "./commit-offsets.ts";
import type { DecisionContext } from "./context.ts";
import { isIndispensable } from "./delete.ts";
import { isSdkGroup, outsideCommitter } from "./group-client.ts";
import { requireMemoryToGrow } from "./growth.ts";
import { withOutputs } from "./output-starts.ts";
import { epochOf } from "./rebalance.ts";

const idLengthMax = 64;

/**
 * Checks that the cluster and the group's members can apply a repair.
 * @param oldMemberId a member that is known not to.
 * @throws {ClusterError} UNSUPPORTED_VERSION; INVALID_REQUEST for a pipeline with state.
 */
export function requireRepairable(group: Group, { topics }: DecisionContext, oldMemberId?: string): void {
  const name = `group ${JSON.stringify(group.groupId)}`;
  if (isIndispensable(group, topics))
    throw new ClusterError(
      "INVALID_REQUEST",
      `${name} is a pipeline with state, which would count the records twice; use \`varve group rebuild\``,
    );
  const seek = "stop the group, and move it back with `varve group seek`";
  let problem: string | undefined;
  if (!topics.hasLevel(featureLevels.repairs))
    problem = `a repair needs feature level ${featureLevels.repairs}; finish the upgrade, or`;
  else if (!isSdkGroup(group) || [...group.members.values()].some(isClassic))
    problem = `${name} belongs to Kafka clients, which cannot skip records;`;
  else if (oldMemberId !== undefined)
    problem = `member ${JSON.stringify(oldMemberId)} of ${name} is a Kafka client, or has the SDK of 0.5.0; upgrade it, or`;
  if (problem !== undefined) throw new ClusterError("UNSUPPORTED_VERSION", `${problem} ${seek}`);
}

/** Lists a topic's partitions in which a running member or an open transaction may still move the group's offset. */
export function busyPartitions({ current, pending }: Group, topicId: TopicId): number[] {
  const held = [...current.values()].flatMap(({ epoch, assigned, revoking }) =>
    epoch === staticLeaveEpoch ? [] : [...assigned, ...revoking],
  );
  const open = Array.from(pending.values(), ({ partition, value }) => ({ topicId: value.topicId, partition }));
  return [...new Set([...held, ...open].filter((id) => id.topicId === topicId).map(({ partition }) => partition))];
}

/**
 * Commits offsets with their repairs, all or none.
 * @throws {ClusterError} REBALANCE_IN_PROGRESS if the group's offsets may have moved since the caller read its offsets.
 */
export function commitRepairs(
  groups: Groups,
  { groupId, offsets }: CommitOffsetsRequest,
  context: DecisionContext,
): Decision<GroupRecord, Outcome<void>[]> {
  const group = existingGroup(groups, groupId);
  requireRepairable(group, context);
  checkCommitSize(offsets.length);
  const { topicId } = offsets[0]!.id;
  const isBusy = busyPartitions(group, topicId).length > 0;
  let textLength = 0;
  const records = offsets.flatMap((commit): GroupRecord[] => {
    const { id, offset, leaderEpoch, metadata, repair } = commit;
    const failure = checkCommit(group, undefined, commit, context);
    if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
    if (repair === undefined || repair.id.length > idLengthMax || id.topicId !== topicId)
      throw new ClusterError("INVALID_REQUEST", "all offsets of a repair need its id, and must be of one topic");
    textLength += repair.finished.length + repair.firsts.length + repair.renewed.length;
    const place = { groupId, topicName: context.topics.get(topicId)!.name, partition: id.partition };
    if (isBusy || group.offsets.get(place.topicName, id.partition)?.offset !== repair.position)
      throw new ClusterError(
        "REBALANCE_IN_PROGRESS",
        `the group's offset in ${place.topicName}-${id.partition} may have moved`,
      );
    const value = { topicId, offset, leaderEpoch, metadata, commitTimeMs: context.nowMs, committer: outsideCommitter };
    const moved = withOutputs(group, { kind: "offset", ...place, value, move: "seek" });
    return offset < repair.until ? [moved, { kind: "repair", ...place, value: repair }] : [moved];
  });
  if (textLength > repairTextMax)
    throw new ClusterError(
      "MESSAGE_TOO_LARGE",
      "the repair's records are too many and too scattered; repair a shorter range at a time",
    );
  if (textLength > 0) requireMemoryToGrow(context.memory, groupId, "a repair");
  // Members get the partitions back in a new epoch, which fences a delayed commit from before the repair.
  if (group.metadata !== undefined)
    records.push({ kind: "group", groupId, value: { ...group.metadata, epoch: epochOf(group) + 1 } });
  return { records, response: offsets.map(() => ({ kind: "ok", value: undefined })) };
}

/** Puts a repair's tombstone before each change of an offset that ends it. */
export function withEndedRepairs(groups: Groups, records: readonly GroupRecord[]): readonly GroupRecord[] {
  if (!records.some(({ groupId }) => groups.get(groupId)?.repairs.size)) return records;
  return records.flatMap((record): GroupRecord[] => {
    if (record.kind !== "offset") return [record];
    const { groupId, topicName, partition, value } = record;
    const repair = groups.get(groupId)?.repairs.get(offsetKey(topicName, partition));
    const continues = repair === undefined || (value?.repairId === repair.id && value.offset < repair.until);
    return continues ? [record] : [{ kind: "repair", groupId, topicName, partition, value: undefined }, record];
  });
}
