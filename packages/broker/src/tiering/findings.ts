// Reports tiered partitions that cannot upload, read, lead or replicate.

import type { Failure, NodeId } from "@varve/model";
import type { LocalFinding } from "../health-sources.ts";
import type { RetriedTask } from "./retried-task.ts";
import type { TieredReplica } from "./tiered-replica.ts";

const checkStore = "check the object store, and remote.storage.url on that broker";
const awaitRestore = "wait for the restore, or run it again";
const putBack =
  "put the object back, or read past it with --skip-damaged; DeleteRecords also deletes all older records";
const skipGap = "no object was uploaded for them; read past them with --skip-damaged, or seek past them";

/** A tiered partition's most urgent health finding, if it has any. */
export function replicaFinding(nodeId: NodeId, replica: TieredReplica): LocalFinding | undefined {
  const { partition, leader, restoreFailure } = replica;
  const resources = [{ type: "topic", name: partition.topicName }] as const;
  const subject = `${partition.topicName}-${partition.id.partition} on broker ${nodeId}`;
  const failing = (action: string, { message }: Failure, next = checkStore): LocalFinding => {
    const what = `${subject} cannot ${action}: ${message}`;
    return { kind: "remote-storage-failing", severity: "problem", what, next, resources };
  };
  const task = replica.tasks.find(({ failure }) => failure !== undefined);
  if (task?.failure?.code === "LEADER_NOT_AVAILABLE") {
    const what = `${subject} is offline: ${task.failure.message}`;
    return { kind: "topic-restoring", severity: "warning", what, next: awaitRestore, resources };
  }
  if (task?.failure?.code === "CORRUPT_MESSAGE" && task.action.startsWith("upload")) {
    const next =
      "the local log is corrupt; start the other replicas so that it is repaired, and check them with `varve partition verify`";
    return failing(task.action, task.failure, next);
  }
  if (task?.failure !== undefined)
    return failing(
      task.action,
      task.failure,
      `${checkStore}; records stay on disk, also past local.retention.*, until the store confirms them or they expire`,
    );
  if (restoreFailure !== undefined && partition.log.tiering.lacksProducerState)
    return failing("start replicating", restoreFailure);
  if (leader === undefined) return undefined;
  const { readFailure } = leader;
  if (readFailure?.code === "CORRUPT_MESSAGE") {
    const next = readFailure.isGap ? skipGap : putBack;
    return { ...failing("read a remote segment", readFailure, next), kind: "remote-segment-corrupt" };
  }
  const { missingSegments, keptTopics } = leader;
  if (missingSegments[0] !== undefined) {
    const { baseOffset, endOffset, uploadId } = missingSegments[0];
    const first = `offsets ${baseOffset} to ${endOffset - 1}, upload ${uploadId}`;
    const what = `${subject} has ${missingSegments.length} remote segments whose objects are missing or corrupt; the first has ${first}`;
    return { kind: "remote-segment-corrupt", severity: "problem", what, next: putBack, resources };
  }
  if (readFailure?.code === "KAFKA_STORAGE_ERROR") return failing("read remote segments", readFailure);
  if (partition.config["remote.storage.restore"]) {
    const what = `${subject} is restored, but its topic's restore has not ended, so health and readiness ignore its replicas`;
    return { kind: "topic-restoring", severity: "warning", what, next: awaitRestore, resources };
  }
  if (keptTopics.length > 0) {
    const what = `${subject} lacks records that were in the bucket, as after the restore of an older backup; they are kept there as topic ${keptTopics.join(", ")}`;
    const next = `copy each into a new topic, as with \`varve topic restore ${keptTopics[0]} --as NAME\`, then delete that id's directory from the bucket`;
    return { kind: "remote-segments-unknown", severity: "warning", what, next, resources };
  }
  if (leader.hasUnknownSegments) {
    const what = `${subject} has older segments in the bucket that the catalog does not list; they are kept, but not served`;
    const next = "`varve topic restore` can copy them into a new topic";
    return { kind: "remote-segments-unknown", severity: "warning", what, next, resources };
  }
  if (!leader.isBehind) return undefined;
  const what = `${subject} has ${leader.pendingBytes} bytes that wait for their upload, and stay on disk until then`;
  const next = "check the object store's speed, and look for a transaction that stays open";
  return { kind: "remote-storage-behind", severity: "warning", what, next, resources };
}

export function purgeFinding(nodeId: NodeId, { action, failure }: RetriedTask): LocalFinding | undefined {
  if (failure === undefined) return undefined;
  // The failure is left out, since its object key names a topic that no ACL covers any more.
  const reason = failure.throttling === undefined ? "" : `: ${failure.throttling}`;
  const what = `broker ${nodeId} cannot ${action} from remote storage (${failure.code})${reason}`;
  return { kind: "remote-storage-failing", severity: "warning", what, next: checkStore, resources: [] };
}
