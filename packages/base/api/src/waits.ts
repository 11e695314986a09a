// Wait reports: clients tell every broker what they are stuck on. See docs/decisions/0072-wait-reports.md.

import type { AclResource } from "@varve/model";

/** What waits: a member of a consumer group, a queue's worker, a pipeline, a sink, or an outbox's relay. */
export type WaiterKind = (typeof waiterKinds)[number];
export const waiterKinds = ["group", "queue", "pipeline", "sink", "relay"] as const;

/** The most waits in one client's report. */
export const waitsPerReportMax = 64;
/** The most topics that one wait names. */
export const topicsPerWaitMax = 100;
/** The longest error text of a wait, in UTF-16 code units. */
export const waitErrorLengthMax = 1_000;
/** How often a client repeats its report while it waits. */
export const waitRenewalMs = 3_000;
/** A broker forgets a report that is not repeated for this long. */
export const waitExpiryMs = 12_000;

/** The metadata of the offsets that a sink commits. Its real positions are in its database. */
export const sinkOffsetMetadata = "varve:positions-in-database";

/** Something that a client is stuck on. */
export interface ClientWait {
  readonly kind: WaiterKind;
  /** The id of the group or queue, or the name of a relay's outbox. */
  readonly name: string;
  /** The topics that `lastError` may quote: that of the record, or else all that the client reads. */
  readonly topics: readonly string[];
  /** The topic of the record that the client is stuck on, if there is one. */
  readonly topic?: string | undefined;
  readonly partition?: number | undefined;
  readonly offset?: number | undefined;
  /** How long the client has waited. */
  readonly waitedMs: number;
  /** The last error's message, followed by those of its causes. Empty if the caller may not read all `topics`. */
  readonly lastError: string;
  /** The number of rows that wait in a relay's outbox. */
  readonly backlog?: number | undefined;
  /** Whether `admin.groups.skip` can skip the record. */
  readonly canSkip: boolean;
}

/** Everything that one client waits for. It replaces the client's previous report. */
export interface WaitReport {
  /** Random, and constant for the client's lifetime. */
  readonly reporterId: string;
  readonly waits: readonly ClientWait[];
  /** The principal whose share of the broker's capacity the report uses. Set by the broker. */
  readonly user?: string | undefined;
}

export interface RecordToSkip {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** The resource whose permissions cover a wait: the group, or a relay's own topic. */
export function resourceOfWaiter({ kind, name }: Pick<ClientWait, "kind" | "name">): AclResource {
  return kind === "relay" ? { type: "topic", name: `outbox.${name}` } : { type: "group", name };
}

/** Whether a sink offers to skip exactly this record. */
export function offersSkip(wait: ClientWait, { groupId, topic, partition, offset }: RecordToSkip): boolean {
  const isSame = wait.topic === topic && wait.partition === partition && wait.offset === offset;
  return isSame && wait.canSkip && wait.kind !== "relay" && wait.name === groupId;
}

/** Names the record of a wait, as in "orders-0 offset 17". Empty if the wait has no topic. */
export function placeOfWait(wait: Pick<ClientWait, "topic" | "partition" | "offset">): string {
  const { topic = "", partition, offset } = wait;
  if (topic === "" || partition === undefined) return topic;
  return `${topic}-${partition}${offset === undefined ? "" : ` offset ${offset}`}`;
}
