// Tells the SDK's groups from those of Kafka clients. With default settings, only the latter expire.

import { featureLevels } from "@varve/model";
import type { GroupRecord, StoredOffset } from "../records/record.ts";
import type { Group } from "../state.ts";
import type { DecisionContext } from "./context.ts";

/** The committer of an offset that no member and no Kafka client has sent, as in a seek, an import or a mirror. */
export const outsideCommitter: StoredOffset["committer"] = { memberId: "", sequence: 0 };

/**
 * Whether a group is the SDK's. Its last members decide. If they left no note, its offsets do: only those of
 * Kafka clients lack a committer.
 */
export function isSdkGroup({ classic, metadata, offsets }: Group): boolean {
  return classic === undefined && (metadata?.isSdk ?? offsets.hasCommitter);
}

/**
 * Notes which kind of client has sent a heartbeat. Of a Kafka client only the join counts, or a group with both
 * kinds would cause a write with each heartbeat.
 * @param group has admitted the sender.
 */
export function noteClient({ groupId, metadata }: Group, isSdk: boolean, { topics }: DecisionContext): GroupRecord[] {
  if (metadata === undefined || metadata.isSdk === isSdk || !topics.hasLevel(featureLevels.safeDefaults)) return [];
  return [{ kind: "group", groupId, value: { ...metadata, isSdk } }];
}
