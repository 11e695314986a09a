// The options of `sink`, their defaults and their validation.

import { type ConsumerRecord, type RecordOf, type Topic, type TopicRef, topicName } from "@varve/client";
import type { BackgroundOptions } from "../base/background.ts";
import { checkFunction, checkNames, checkWhole, invalid } from "../base/options.ts";
import type { Connection } from "../database/pool.ts";
import { type SinkTables, sinkTables } from "./tables.ts";

export type Topics = TopicRef | readonly TopicRef[];

export interface SinkOptions<T extends Topics = Topics, Db = Connection> extends BackgroundOptions {
  /** Names the sink's positions in the database, and its consumer group. Sinks with one id share the partitions. */
  readonly id: string;
  /** The topics to read, from their earliest records. */
  readonly topics: T;
  /** The schema of the tables from `sinkSql`. By default the connection's `search_path` decides. */
  readonly schema?: string | undefined;
  /** The most records in one handler call and transaction. Default 1,000. */
  readonly batchSize?: number | undefined;
  /** The time limit of one transaction, and so how long a frozen member blocks its successor. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * The age that a record must reach before it goes to `deadLetter` for failing its topic's schema. Until then its
   * partition waits, since a newer instance may accept it. Default 300,000.
   */
  readonly schemaWaitMs?: number | undefined;
  /**
   * Called with a record that fails its topic's schema, that the handler has failed three times in a batch of its
   * own, or that an operator skips. What it writes through `db` commits with the record's offset. Without it, such a
   * record's partition waits. While the handler fails record after record, their dead letters are from 1 s to 5
   * minutes apart.
   */
  readonly deadLetter?: ((record: ConsumerRecord, error: unknown, db: Db) => unknown) | undefined;
}

/**
 * Applies records of one partition, in order. What it writes through `db` commits together with their offsets.
 * After a failure it is called again, so it must have no other effect.
 */
export type SinkHandler<T extends Topics = Topics, Db = Connection> = (
  records: readonly RecordOf<T>[],
  db: Db,
) => unknown;

export interface SinkSettings {
  readonly id: string;
  /** The prefix of each error message. */
  readonly label: string;
  /** Each topic's name, with its schema if it is typed. */
  readonly topics: ReadonlyMap<string, Topic | undefined>;
  readonly tables: SinkTables;
  readonly batchSize: number;
  readonly timeoutMs: number;
  readonly schemaWaitMs: number;
  readonly deadLetter: SinkOptions["deadLetter"];
}

export const sinkOptionNames: readonly string[] = [
  "id",
  "topics",
  "schema",
  "batchSize",
  "timeoutMs",
  "schemaWaitMs",
  "deadLetter",
  "signal",
  "onError",
];

/**
 * Validates a sink's options, and fills in the defaults.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function sinkSettings(call: string, options: SinkOptions, names: readonly string[]): SinkSettings {
  checkNames(call, options, names);
  const { id, schema, batchSize = 1_000, timeoutMs = 30_000, schemaWaitMs = 300_000, deadLetter } = options;
  if (typeof id !== "string" || !/^[^\p{Cc}\p{Cs}]{1,200}$/u.test(id))
    throw invalid(call, "id must be 1 to 200 characters, without control characters");
  const label = `sink ${id}`;
  const refs = [options.topics].flat();
  const topics = new Map(refs.map((ref) => [topicName(ref), typeof ref === "string" ? undefined : ref]));
  if (topics.size === 0 || [...topics.keys()].some((name) => typeof name !== "string"))
    throw invalid(label, "topics must be a topic's name, a typed topic, or a list of these");
  checkWhole(label, "batchSize", batchSize, 1, 100_000);
  checkWhole(label, "timeoutMs", timeoutMs, 100, 240_000);
  checkWhole(label, "schemaWaitMs", schemaWaitMs, 0, Number.MAX_SAFE_INTEGER);
  if (deadLetter !== undefined) checkFunction(label, "deadLetter", deadLetter);
  return { id, label, topics, tables: sinkTables(label, schema), batchSize, timeoutMs, schemaWaitMs, deadLetter };
}
