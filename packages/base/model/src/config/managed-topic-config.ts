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

/** Whether a managed setting describes the topic's past promotions, so that mirrors and backups copy it. */
export function isPromotionKey(key: string): boolean {
  return key === "mirror.promoted.epoch" || key === "mirror.staged.since";
}

/** Parses `mirror.staged.since`. @returns the epochs, oldest first. */
export function parseStagedEpochs(text = ""): number[] {
  return /^\d+(,\d+)*$/.test(text) ? text.split(",").map(Number) : [];
}

export function isManagedTopicKey(key: string): boolean {
  return Object.hasOwn(managedTopicConfigTable, key);
}

/** Why a client cannot set or unset a managed key. */
export function managedKeyProblem(key: string): string {
  return key === "restore.id"
    ? "only `varve backup restore` changes restore.id; repeat it to finish, or delete the topic"
    : `only \`varve mirror\` changes ${key}`;
}
