// Promotes, pauses, splits and removes a mirror that is defined.

import type { MirrorAction } from "@varve/api";
import {
  isStaged,
  mirroredTopics,
  mirrorOf,
  mirrorsOf,
  movedGroupPrefix,
  settingsOf,
  splitTopicPrefix,
  stagedNote,
  staleNotePrefix,
  tornRangePrefix,
} from "@varve/metadata";
import {
  ClusterError,
  type MirrorConfig,
  mirrorsMax,
  parseMirrorConfig,
  parseStagedEpochs,
  topicMatcher,
  topicPatternProblem,
} from "@varve/model";
import type { Draft } from "./mirrored-topics.ts";
import { successorEpoch } from "./successor-epoch.ts";

/**
 * How many earlier promotions of mirrors a topic remembers the leader epochs of, in `mirror.staged.since`. A
 * stream pipeline can continue after this many promotions without a commit between them.
 */
const stagedEpochsMax = 8;

/**
 * Starts a mirror's promotion, which makes its topics writable. It raises their leader epochs, so that no earlier
 * leader can commit a copied batch afterwards.
 */
export function beginPromotion(draft: Draft, { name }: MirrorConfig): void {
  draft.setMirrorKeys("mirror", name, [["promoting", "true"]]);
  for (const { topicId, name: topicName, config, partitions } of mirroredTopics(draft.image, name)) {
    const epochs = [...parseStagedEpochs(config["mirror.staged.since"]), config["mirror.promoted.epoch"]];
    // A pipeline needs an input's earlier epochs only from its second promotion on.
    const isNeeded = topicName.endsWith(".changelog") || config["mirror.promoted.epoch"] > 0;
    const since = isNeeded && isStaged(draft.image, name) ? epochs.slice(-stagedEpochsMax).join() : undefined;
    draft.setTopicKeys(topicId, { "mirror.staged.since": since });
    const highest = [...partitions.values()].reduce((most, { leaderEpoch }) => Math.max(most, leaderEpoch), 0);
    const epoch = successorEpoch(draft.image, topicName, highest);
    draft.setTopicKeys(topicId, { "mirror.promoted.epoch": String(epoch) });
    draft.raiseEpochs(topicId, () => epoch);
  }
}

export function finishPromotion(draft: Draft, { name }: MirrorConfig): void {
  const cleared = { "mirror.name": undefined, "mirror.source.id": undefined, "mirror.paused": undefined };
  for (const { topicId } of mirroredTopics(draft.image, name)) draft.setTopicKeys(topicId, cleared);
  for (const type of ["mirror-notes", "mirror"] as const) {
    const removals = Array.from(settingsOf(draft.image, type, name).keys(), (key) => [key, undefined] as const);
    draft.setMirrorKeys(type, name, removals);
  }
}

/**
 * Pauses, resumes, splits or removes a mirror, as `MirrorApi.changeMirror` describes.
 * @throws {ClusterError}
 */
export function applyAction(draft: Draft, mirror: MirrorConfig, { kind, topics, newName }: MirrorAction): void {
  // The topics of a promotion that was given up still count as this mirror's.
  for (const other of kind === "split" ? [] : mirrorsOf(draft.image))
    if (other.id === splitIdOf(mirror, other.name) && !other.promoting)
      applyAction(draft, other, { kind, topics, newName });
  if (kind === "pause" || kind === "resume") {
    if (mirror.paused !== (kind === "pause")) revise(draft, mirror, [["paused", mirror.paused ? undefined : "true"]]);
    return;
  }
  if (kind !== "split" && kind !== "remove") throw new ClusterError("INVALID_REQUEST", "the action is unknown");
  if (mirror.isStandby) {
    const advice = kind === "split" ? "promote all of it" : "stop its nodes, and empty their data directories";
    const problem = "a standby's queues, schedules and schemas belong together with all its topics";
    throw new ClusterError("POLICY_VIOLATION", `mirror ${mirror.name}: ${problem}; ${advice}`);
  }
  if (kind === "split") return split(draft, mirror, topics, newName);
  draft.add(mirroredTopics(draft.image, mirror.name).map(({ topicId }) => ({ kind: "remove-topic", topicId })));
  // The supervisor then hands over the registry, and removes the definition.
  beginPromotion(draft, mirror);
}

/** Changes a mirror's definition and raises its revision, which makes the brokers restart the mirror. */
function revise(draft: Draft, mirror: MirrorConfig, texts: readonly (readonly [string, string | undefined])[]): void {
  draft.setMirrorKeys("mirror", mirror.name, [...texts, ["revision", String(mirror.revision + 1)]]);
}

function split(draft: Draft, mirror: MirrorConfig, pattern: string, newName: string): void {
  const { image } = draft;
  const reject = (problem: string): never => {
    throw new ClusterError("INVALID_CONFIG", `mirror ${mirror.name}: ${problem}`);
  };
  const existing = mirrorOf(image, newName);
  if (existing !== undefined) {
    if (existing.id !== splitIdOf(mirror, newName)) reject(`another mirror is named ${newName}`);
    // The first mirror may have got another address or password since.
    if (!existing.promoting) defineSplit(draft, mirror, newName, existing.revision + 1);
    return;
  }
  const matches = topicMatcher(
    topicPatternProblem(pattern) === undefined ? pattern : reject(topicPatternProblem(pattern)!),
  );
  const topics = mirroredTopics(image, mirror.name).filter(({ name }) => matches(name));
  if (topics.length === 0) reject(`none of its topics matches ${pattern}`);
  if (mirrorsOf(image).length >= mirrorsMax)
    reject(`the cluster has ${mirrorsMax} mirrors, and needs one more for this`);
  defineSplit(draft, mirror, newName, 1);
  const notes = [...settingsOf(image, "mirror-notes", mirror.name)];
  draft.setMirrorKeys(
    "mirror-notes",
    newName,
    notes.filter(([key]) =>
      [movedGroupPrefix, tornRangePrefix, staleNotePrefix, stagedNote].some((start) => key.startsWith(start)),
    ),
  );
  draft.setMirrorKeys(
    "mirror-notes",
    mirror.name,
    topics.map(({ name }) => [splitTopicPrefix + name, ""]),
  );
  for (const { topicId } of topics) draft.setTopicKeys(topicId, { "mirror.name": newName });
  revise(draft, mirror, []);
}

function defineSplit(draft: Draft, mirror: MirrorConfig, newName: string, revision: number): void {
  // The new mirror selects no topic, and so has only these copies. The ACLs stay with the first.
  const own = { id: splitIdOf(mirror, newName), revision: String(revision), topics: "!*" };
  const shared = [...settingsOf(draft.image, "mirror", mirror.name)].filter(
    ([key]) => key !== "acls" && key !== "principals",
  );
  const texts = new Map([...shared, ...Object.entries(own)]);
  parseMirrorConfig(newName, texts, "stored");
  const keys = new Set([...settingsOf(draft.image, "mirror", newName).keys(), ...texts.keys()]);
  draft.setMirrorKeys(
    "mirror",
    newName,
    Array.from(keys, (key) => [key, texts.get(key)]),
  );
}

function splitIdOf(mirror: MirrorConfig, newName: string): string {
  return `${mirror.id} ${newName}`;
}
