// The catalog entries of schedules. See docs/formats/catalog.md.

import type {
  CatalogTable,
  MissedTickRule,
  ScheduleChange,
  ScheduleDefinition,
  ScheduleHeader,
  ScheduleTiming,
} from "@varve/api";
import { schema } from "@varve/coordinators";
import { type PartitionId, scheduleLimits, type TopicId } from "@varve/model";

/**
 * The table of schedules in the catalog (the internal key-value store). It lies in one partition, so that one
 * write covers all firings that are due together. Its limits leave space for their records.
 */
export const scheduleTable: CatalogTable = {
  name: "schedules",
  shardBy: "table",
  entriesMax: 2.5 * scheduleLimits.schedulesMax,
  bytesMax: 4 * scheduleLimits.bytesMax,
};

/** A schedule as its user has defined it. Only users' calls write it, never the scheduler. */
export interface Spec {
  readonly definition: ScheduleDefinition;
  readonly topicId: TopicId;
  readonly user: string;
  readonly host: string;
  /**
   * The id of the schedule's owner if that is a stored user; empty for one who logs in with a token or a
   * certificate.
   */
  readonly userId: string;
  readonly isPaused: boolean;
  /** The Unix time from which the schedule runs. It fires only after this time. */
  readonly sinceMs: number;
  readonly lastUpsert?: LastUpsert | undefined;
}

/** The last upsert that changed a schedule, so that its retry gets the same response. */
interface LastUpsert {
  readonly callId: number;
  readonly change: ScheduleChange;
}

/**
 * The firings (ticks) that the scheduler has written or missed for one schedule. A time is 0 until there is such a
 * firing.
 */
export interface Progress {
  readonly runs: number;
  readonly lastTickMs: number;
  readonly missedTicks: number;
  readonly lastMissedTickMs: number;
}

export const noProgress: Progress = { runs: 0, lastTickMs: 0, missedTicks: 0, lastMissedTickMs: 0 };

/** The Unix time up to which every firing of a schedule is written, missed or from before the schedule's start. */
export function cursorOf({ sinceMs }: Pick<Spec, "sinceMs">, { lastTickMs, lastMissedTickMs }: Progress): number {
  return Math.max(sinceMs, lastTickMs, lastMissedTickMs);
}

/**
 * A stored batch of ticks (the records that schedules write when due). They already count as written, and
 * must reach their partition exactly once.
 */
export interface Intent extends PartitionId {
  readonly batch: Uint8Array;
}

export const schedulePrefix = "schedule ";
export const intentPrefix = "intent ";
export const failurePrefix = "failure ";
/**
 * The catalog key that records the last promotion (`promotedEpoch`) whose copied schedule records have been
 * searched for, and are covered by the schedules' progress.
 */
export const searchedKey = "searched";
/** The key of an entry that exists while the cluster's schedules exceed their limits. */
export const fullKey = "full";
/**
 * The key of an entry that exists while one user's schedules exceed that user's share. The name is shortened to
 * fit a key.
 */
export const ownerFullKey = (user: string): string => `${fullKey} ${user.slice(0, 1_000).toWellFormed()}`;

// A space sorts before every character of a name. So keys are in order of name, and progress precedes its spec.
export const prefixOf = (name: string): string => `${schedulePrefix}${name} `;
export const progressKey = (name: string): string => `${prefixOf(name)}progress`;
export const specKey = (name: string): string => `${prefixOf(name)}spec`;
export const partitionKey = ({ topicId, partition }: PartitionId): string => `${topicId} ${partition}`;

/** Extracts a schedule's name from the key under which its definition is stored. Undefined for any other key. */
export function nameOfSpec(key: string): string | undefined {
  return key.startsWith(schedulePrefix) && key.endsWith(" spec")
    ? key.slice(schedulePrefix.length, -" spec".length)
    : undefined;
}

export interface Codec<T> {
  encode(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}

const { array, blob, int32, long, string, struct, tagged, topicId } = schema;
const version = 0;

function codecOf<T>(shape: schema.Schema<T>): Codec<T> {
  return { encode: (value) => schema.encode(version, shape, value), decode: (bytes) => schema.decode(shape, bytes) };
}

export const specCodec: Codec<Spec> = codecOf(
  struct<Spec>({
    definition: struct<ScheduleDefinition>({
      timing: struct<ScheduleTiming>({
        cron: tagged(0, string),
        timeZone: tagged(1, string),
        everyMs: tagged(2, long),
        startAtMs: tagged(3, long),
        endAtMs: tagged(4, long),
      }),
      topic: string,
      headers: array(struct<ScheduleHeader>({ key: string, value: tagged(0, blob) })),
      key: tagged(0, blob),
      value: tagged(1, blob),
      priority: tagged(2, int32),
      expiresInMs: tagged(3, long),
      limit: tagged(4, long),
      missed: tagged(5, string as schema.Schema<MissedTickRule>),
      graceMs: tagged(6, long),
      catchUpMax: tagged(7, long),
    }),
    topicId,
    user: string,
    host: string,
    userId: string,
    isPaused: { write: (writer, value) => writer.int8(value ? 1 : 0), read: (reader) => reader.int8() !== 0 },
    sinceMs: long,
    lastUpsert: tagged(0, struct<LastUpsert>({ callId: long, change: string as schema.Schema<ScheduleChange> })),
  }),
);
export const progressCodec: Codec<Progress> = codecOf(
  struct<Progress>({ runs: long, lastTickMs: long, missedTicks: long, lastMissedTickMs: long }),
);
export const intentCodec: Codec<Intent> = codecOf(struct<Intent>({ topicId, partition: int32, batch: blob }));
export const searchedCodec: Codec<number> = codecOf(int32);
export const failureCodec: Codec<string> = codecOf(string);

export function progressOf(entry: { readonly value: Uint8Array } | undefined): Progress {
  return entry === undefined ? noProgress : progressCodec.decode(entry.value);
}
