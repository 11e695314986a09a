// The topic settings that only a restore or a mirror changes. Listings show them only where they are set.

import type { Table } from "./property.ts";

export const managedTopicConfigTable = {
  "restore.id": {
    type: "text",
    default: "",
    restart: false,
    about:
      "Only `varve backup restore` sets it. Until that ends, the topic is closed to clients and keeps all its records on disk.",
  },
  "restore.origins": {
    type: "text",
    default: "",
    restart: false,
    about:
      "Only `varve backup restore --topic` sets it, as a list of `TOPIC_ID@EPOCH`. Batches with a lower leader epoch had the same offsets in that topic.",
  },
  "mirror.name": {
    type: "text",
    default: "",
    restart: false,
    about: "The mirror that copies the topic. Until `varve mirror promote`, clients can only read it.",
  },
  "mirror.source.id": {
    type: "text",
    default: "",
    restart: false,
    about: "The id that a mirrored topic has in its source.",
  },
  "mirror.paused": {
    type: "text",
    default: "",
    restart: false,
    about: "Why the mirror has stopped copying the topic.",
  },
  "mirror.promoted.epoch": {
    type: "count",
    default: 0,
    min: 0,
    max: 2_147_483_647,
    restart: false,
    about: "Only `varve mirror promote` sets it. Batches with a lower leader epoch came from the source.",
  },
  "mirror.staged.since": {
    type: "text",
    default: "",
    restart: false,
    about:
      "The earlier values of `mirror.promoted.epoch`, as far back as each mirror kept the changelogs behind their pipelines' output.",
  },
} as const;
managedTopicConfigTable satisfies Table;

/** Whether a managed setting describes the topic's past promotions and restores, so that mirrors and backups copy it. */
export function isHistoryKey(key: string): boolean {
  return key === "mirror.promoted.epoch" || key === "mirror.staged.since" || key === "restore.origins";
}

/** Parses `mirror.staged.since`. @returns the epochs, oldest first. */
export function parseStagedEpochs(text = ""): number[] {
  return /^\d+(,\d+)*$/.test(text) ? text.split(",").map(Number) : [];
}

/** Identifies the original topic whose backup was restored as a topic with a new id. */
export interface RestoreOrigin {
  readonly topicId: string;
  /** The first leader epoch after the restore. Records of lower epochs had the same offsets in the original topic. */
  readonly epoch: number;
}

const restoreOriginsMax = 8;

/**
 * Parses the topic setting `restore.origins`, which lists the topics that this one was restored from.
 * @returns the latest few, oldest first.
 */
export function parseRestoreOrigins(text = ""): RestoreOrigin[] {
  const matches = [...text.matchAll(/([\w-]{1,36})@(\d{1,10})/g)].slice(-restoreOriginsMax);
  return matches.map(([, topicId, epoch]) => ({ topicId: topicId!, epoch: Number(epoch) }));
}

export function formatRestoreOrigins(origins: readonly RestoreOrigin[]): string {
  return origins
    .slice(-restoreOriginsMax)
    .map(({ topicId, epoch }) => `${topicId}@${epoch}`)
    .join();
}

export function isManagedTopicKey(key: string): boolean {
  return Object.hasOwn(managedTopicConfigTable, key);
}

/**
 * Returns the error message for a client that tries to change a topic setting that only restores or mirrors may
 * change.
 */
export function managedKeyProblem(key: string): string {
  if (key === "restore.origins") return "only `varve backup restore` changes restore.origins";
  return key === "restore.id"
    ? "only `varve backup restore` changes restore.id; repeat it to finish, or delete the topic"
    : `only \`varve mirror\` changes ${key}`;
}
