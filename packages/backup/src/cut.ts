// Chooses the offset at which each log of a backup ends (the cut). The internal topics' end offsets are read first,
// so that no group offset or queue is ahead of its records. No transaction commits meanwhile, so each is whole or
// undecided.

import type { ExportedTopic } from "@varve/api";
import {
  ClusterError,
  catalogTopicName,
  offsetsTopicName,
  queueTopicName,
  transactionTopicName,
  uuidToText,
} from "@varve/model";
import type { ClusterView, MeasuredTopic } from "./cluster-view.ts";
import { withLateSchemas } from "./late-schemas.ts";
import { isBeingRestored, isInternalTopic } from "./topic-kinds.ts";

/**
 * The order in which a backup reads the end offsets of the internal topics. A change to a queue is
 * first recorded in the cluster's key-value store (the catalog topic), and then applied to the topic
 * of queue state. The catalog comes last, so that a backup never has the second write without the
 * first.
 */
const stateOrder = [offsetsTopicName, queueTopicName, catalogTopicName];
/**
 * How often a backup tries to choose the offsets at which its logs end. It starts over if a schema was
 * registered during an attempt, and cannot be added without also adding other data that is newer than
 * those offsets.
 */
const cutsMax = 10;

/**
 * A consistent cut: the offset at which each log of a backup ends. No committed offset or queue
 * state in it is ahead of its records.
 */
export interface Cut {
  /** The topics of the backup. */
  readonly topics: readonly MeasuredTopic[];
  readonly warnings: readonly string[];
}

/**
 * Whether a backup includes the topic. Topics that are being restored are left out. So is the
 * transaction topic: a restore aborts open transactions, and producers get new ids.
 */
export function isBackedUp(topic: ExportedTopic): boolean {
  return !isTransactionTopic(topic) && !isBeingRestored(topic);
}

/**
 * Chooses consistent end offsets for all logs, while transaction commits are held back.
 * @throws {ClusterError} with a retriable code if the offsets must be chosen again.
 */
export async function takeCut(view: ClusterView): Promise<Cut> {
  for (let cuts = 1; ; cuts += 1) {
    const measured = await measureBetweenCommits(view);
    const topics = await withLateSchemas(view, measured);
    if (topics !== undefined) return { topics, warnings: [] };
    if (cuts < cutsMax) continue;
    const warning = "schemas kept being registered, so the last records may lack their schemas; repeat the backup";
    return { topics: measured, warnings: [warning] };
  }
}

async function measureBetweenCommits(view: ClusterView): Promise<MeasuredTopic[]> {
  const topics = await view.topics();
  // A leader that is missing or hangs is found before any commit waits for it.
  await view.measure(topics.filter((topic) => !isBeingRestored(topic)));
  const coordinators = [...view.byLeader(topics.filter(isTransactionTopic))];
  const holdId = uuidToText(view.ports.entropy.bytes(16));
  const release = () =>
    Promise.allSettled(
      coordinators.map(([id]) =>
        view.onBroker(id, "releasing commits", (api, signal) => api.releaseCommits(holdId, signal)),
      ),
    );
  let cut: MeasuredTopic[];
  try {
    const holds = await Promise.allSettled(
      coordinators.map(([id, ids]) =>
        view.onBroker(id, "holding commits", (api, signal) => api.holdCommits(holdId, ids, signal)),
      ),
    );
    for (const hold of holds) if (hold.status === "rejected") throw hold.reason;
    cut = await measureInOrder(view, topics);
  } catch (error) {
    await release();
    throw error;
  }
  const releases = await release();
  const after = await view.topics();
  const wasHeld =
    coordinators.length === 0
      ? !after.some(isTransactionTopic)
      : releases.every((outcome) => outcome.status === "fulfilled" && outcome.value);
  if (!wasHeld) throw new ClusterError("NOT_COORDINATOR", "a transaction may have committed during the cut");
  // The logs may end past growth points that the cut does not know.
  const counts = new Map(after.map(({ topicId, leaders }) => [topicId, leaders.length]));
  const grown = cut.find(({ topicId, extents }) => (counts.get(topicId) ?? 0) > extents.length);
  if (grown !== undefined) throw new ClusterError("OFFSET_NOT_AVAILABLE", `topic ${grown.name} grew during the cut`);
  return cut;
}

async function measureInOrder(view: ClusterView, known: readonly ExportedTopic[]): Promise<MeasuredTopic[]> {
  const state: MeasuredTopic[] = [];
  for (const name of stateOrder)
    state.push(...(await view.measure(known.filter((topic) => topic.name === name && isInternalTopic(topic)))));
  // The state may name topics and partitions that were created a moment ago.
  const others = (await view.topics()).filter(
    (topic) => isBackedUp(topic) && !state.some(({ topicId }) => topicId === topic.topicId),
  );
  const created = others.find(isInternalTopic);
  if (created !== undefined) throw new ClusterError("NOT_COORDINATOR", `${created.name} was created during the cut`);
  return [...state, ...(await view.measure(others))];
}

function isTransactionTopic(topic: ExportedTopic): boolean {
  return topic.name === transactionTopicName && isInternalTopic(topic);
}
