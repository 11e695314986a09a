// The parts of the API's responses that the console uses. /v1/openapi.json has the full schemas.

import type { Problem } from "./request.ts";

type List<Item> = readonly Readonly<Item>[];

export interface Session {
  readonly user: string;
  readonly mechanism: string;
  readonly accessControl: "off" | "permissive" | "enforce";
  readonly nodeId: number;
}

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface ClusterNode {
  readonly nodeId: number;
  readonly isUp: boolean;
  readonly isBroker: boolean;
  readonly isController: boolean;
  readonly isActiveController: boolean;
  readonly isDraining: boolean;
  readonly address: string | null;
  readonly rack: string | null;
}

export interface Cluster {
  readonly clusterId: string;
  readonly status: "healthy" | "degraded" | "unavailable";
  readonly problems: List<{ what: string; next: string }>;
  readonly warnings: List<{ what: string; next: string }>;
  readonly partitionCount: number;
  readonly nodes: List<ClusterNode>;
  readonly leaderless: { readonly count: number };
  readonly underReplicated: { readonly count: number };
}

export interface Counters {
  readonly timeMs: number;
  readonly producedRecords: number;
  readonly producedBytes: number;
  readonly fetchedBytes: number;
}

export interface Traffic {
  readonly nodes: List<{ nodeId: number; counters: Counters | null }>;
}

export interface TopicRow {
  readonly name: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
}

export interface Partition {
  readonly partition: number;
  readonly leader: number | null;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly inSyncReplicas: readonly number[];
  readonly targetReplicas: readonly number[];
  readonly startOffset: number | null;
  readonly endOffset: number | null;
}

export interface Topic {
  readonly name: string;
  readonly partitions: List<Partition>;
}

export interface Setting {
  readonly key: string;
  readonly value: string;
  readonly isSet: boolean;
  readonly defaultValue: string;
  readonly about: string;
}

/** Text if the bytes are UTF-8. */
export type Field = string | { readonly b64: string } | null;

export interface LogRecord extends TopicPartition {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Field;
  readonly value: Field;
  readonly headers: readonly (readonly [string, Field])[];
}

export interface RecordPage {
  /** Oldest first. */
  readonly records: List<LogRecord>;
  readonly cursor: string;
  readonly previous: string;
  readonly more: boolean;
  readonly scanned: number;
  readonly warning?: string;
}

export interface GroupRow {
  readonly groupId: string;
  readonly state: "empty" | "reconciling" | "stable";
  readonly memberCount: number;
  readonly lag: number | null;
  readonly topics: readonly string[];
}

export type Assignment = List<{ topic: string; partitions: readonly number[] }>;

export interface Group {
  readonly state: GroupRow["state"];
  readonly groupEpoch: number;
  readonly protocol: string;
  readonly members: List<{ memberId: string; clientId: string; clientHost: string; assigned: Assignment; revoking: Assignment }>;
  readonly rebalances: List<{ groupEpoch: number; timeMs: number; cause: string; detail: string; movedPartitions: number }>;
  readonly notes: readonly string[];
}

export interface GroupLag {
  readonly notes: List<string>;
  readonly lag: number | null;
  readonly partitions: List<
    TopicPartition & { endOffset: number | null; committed: number | null; lag: number | null; memberId: string | null }
  >;
}

export interface Seek {
  readonly memberCount: number;
  readonly partitions: List<TopicPartition & { endOffset: number; committed: number | null; offset: number }>;
}

interface QueueFigures {
  readonly depth: number | null;
  readonly locked: number | null;
  readonly delayed: number | null;
  readonly oldestAgeMs: number | null;
}

export interface QueueRow extends QueueFigures {
  readonly groupId: string;
  readonly memberCount: number;
  readonly topics: readonly string[];
  readonly deadLetterTopic: string | null;
}

export interface Queue extends QueueRow {
  readonly deadLettered: number;
  readonly removed: number;
  readonly problems: List<{ what: string; next: string }>;
  readonly members: List<{ memberId: string; clientId: string; clientHost: string; topics: readonly string[] }>;
  readonly partitions: List<TopicPartition & QueueFigures & { error: string | null }>;
}

export interface Job {
  readonly state: string;
  readonly deliveryCount: number | null;
  readonly error: string | null;
  readonly record: LogRecord;
}

export interface Redrive {
  readonly redriven: number;
  readonly orphans: number;
  readonly more: boolean;
}

export interface Selection {
  readonly topic: string;
  readonly from?: string | undefined;
  readonly until?: string | undefined;
  readonly filter?: string | undefined;
}

export interface ReplaySpec extends Selection {
  readonly to: { readonly topic: string };
  readonly rate?: number | undefined;
}

export interface ReplayPlan {
  readonly total: number;
  readonly partitions: List<{ partition: number; from: number; until: number }>;
  readonly notes: readonly string[];
}

export interface ReplayRun {
  readonly id: string;
  readonly spec: ReplaySpec;
  readonly plan: ReplayPlan;
  readonly state: "running" | "finished" | "failed" | "cancelled";
  readonly startedMs: number;
  readonly progress: Readonly<{ total: number; remaining: number; written: number; filtered: number; timeLeftMs: number | null }>;
  readonly warning: string | null;
  readonly error: Problem | null;
}

export type DiffPlace = Readonly<{ partition: number; offset: number }> | null;

export interface Diff {
  readonly equal: boolean;
  readonly sourceRecords: number;
  readonly targetRecords: number;
  readonly missing: number;
  readonly extra: number;
  readonly changed: number;
  readonly reordered: number;
  readonly differences: List<{ kind: string; key: Field; source: DiffPlace; target: DiffPlace }>;
  readonly notes: readonly string[];
}
