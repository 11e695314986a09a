// Remembers the names of a queue's deleted topics. A queue's state is stored by topic id, but its workers ask for
// topics by name. So they run the jobs of a restored or recreated topic, and a purge must find those.

import { unknownTopicName } from "@varve/api";
import type { QueueRecord } from "./records.ts";
import type { ShardState } from "./state.ts";

const namesMax = 16;

/**
 * Returns the records that add a topic to the list of deleted topics that a group has read. A queue that a
 * protocol gateway owns ends with its topic, and gets none.
 * @param name `unknownTopicName` if the topic was deleted before this coordinator loaded.
 */
export function rememberDeleted(state: ShardState, groupId: string, name: string): QueueRecord[] {
  const { config, deletedTopics = [] } = state.groups.get(groupId)!;
  if (config?.get("share.owner") || deletedTopics.includes(name)) return [];
  const all = [...deletedTopics, name];
  const known = all.filter((each) => each !== unknownTopicName);
  return [recordOf(groupId, known.length > namesMax ? [unknownTopicName, ...known.slice(-namesMax)] : all)];
}

/**
 * Returns the records that remove a name from a group's list of deleted topics, when the group begins to read a
 * topic with that name. The new topic is also taken to replace any deleted one whose name is unknown.
 */
export function forgetDeleted(state: ShardState, groupId: string, name: string): QueueRecord[] {
  const names = state.groups.get(groupId)?.deletedTopics ?? [];
  const kept = names.filter((each) => each !== name && each !== unknownTopicName);
  return kept.length === names.length ? [] : [recordOf(groupId, kept)];
}

function recordOf(groupId: string, names: readonly string[]): QueueRecord {
  return { kind: "deleted", key: { groupId }, value: names.length === 0 ? null : { names } };
}
