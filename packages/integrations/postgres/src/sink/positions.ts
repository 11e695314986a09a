// A sink's positions in the database. They alone decide what has been applied; the group's offsets only show lag.

import type { TopicPartition } from "@varve/client";
import type { Database } from "../database/database.ts";
import type { Session } from "../database/driver.ts";
import type { SinkTables } from "./tables.ts";

export interface Position extends TopicPartition {
  readonly topicId: string;
  /** The first offset that has not been applied. */
  readonly next: number;
  /** The leader epoch of the offset before `next`, if it is known. */
  readonly leaderEpoch: number | null;
}

/** Thrown if another member, a rewind or a restore has changed a sink's stored position. The sink reads it again. */
export class PositionMoved extends Error {}

export const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

/**
 * Reads and writes one sink's positions. Beside them the sink has an *anchor*, a row with an empty topic, which tells
 * a sink that has applied nothing from one whose rows are gone.
 */
export class Positions {
  readonly #database: Database;
  readonly #table: string;
  readonly #sinkId: string;

  constructor(database: Database, tables: SinkTables, sinkId: string) {
    this.#database = database;
    this.#table = tables.offsets;
    this.#sinkId = sinkId;
  }

  /** Reads the sink's stored positions, keyed by `nameOf` of their partitions. */
  async read(signal?: AbortSignal): Promise<Map<string, Position>> {
    const sql = `SELECT json_build_object('topic', topic, 'partition', partition, 'topicId', topic_id, 'next', next_offset,
      'leaderEpoch', leader_epoch)::text AS json FROM ${this.#table} WHERE sink = $1 AND topic <> ''`;
    const rows = await this.#database.queryJson<Position>(sql, [this.#sinkId], signal);
    return new Map(rows.map((row) => [nameOf(row), row]));
  }

  /** Whether the table has any row of the sink. */
  async exist(signal?: AbortSignal): Promise<boolean> {
    const sql = `SELECT 'true' AS json FROM ${this.#table} WHERE sink = $1 LIMIT 1`;
    return (await this.#database.query(sql, [this.#sinkId], signal)).length > 0;
  }

  /** Adds the sink's anchor, unless it has one. */
  async anchor({ run }: Pick<Session, "run">): Promise<void> {
    const sql = `INSERT INTO ${this.#table} (sink, topic, partition, topic_id, next_offset) VALUES ($1, '', -1, '', 0)`;
    await run(`${sql} ON CONFLICT DO NOTHING`, [this.#sinkId]);
  }

  /**
   * Replaces a sink's stored position in a partition, and locks it until the transaction ends. It must precede the
   * handler's statements.
   * @param from undefined if the partition has no stored position.
   * @throws {PositionMoved} unless the stored position is `from`.
   */
  async move({ run }: Session, from: Position | undefined, to: Position): Promise<void> {
    // Every library passes text alike, and PostgreSQL plans this faster than a join with a JSON record.
    const values = [this.#sinkId, to.topic, to.partition, to.topicId, to.next, to.leaderEpoch ?? ""].map(String);
    const [key, position] = [
      "$1::text, $2::text, $3::text::integer",
      "$4::text, $5::text::bigint, nullif($6::text, '')::integer",
    ];
    const sql =
      from === undefined
        ? `INSERT INTO ${this.#table} (sink, topic, partition, topic_id, next_offset, leader_epoch)
           SELECT ${key}, ${position} WHERE EXISTS (SELECT FROM ${this.#table} WHERE sink = $1 AND topic = '')
           ON CONFLICT DO NOTHING`
        : `UPDATE ${this.#table} SET (topic_id, next_offset, leader_epoch) = (${position})
           WHERE (sink, topic, partition) = (${key}) AND concat(topic_id, ' ', next_offset, ' ', leader_epoch) = $7::text`;
    if (from !== undefined) values.push(`${from.topicId} ${from.next} ${from.leaderEpoch ?? ""}`);
    const rows = await run(`${sql} RETURNING 'true' AS json`, values);
    if (rows.length === 0) throw new PositionMoved(`the stored position in ${nameOf(to)} has changed`);
  }

  /** Deletes all of the sink's positions. Until the transaction ends, no sink commits a batch. */
  async clear(session: Session): Promise<void> {
    // Row locks would miss a member that is inserting its first position.
    await session.run(`LOCK TABLE ${this.#table} IN EXCLUSIVE MODE`, []);
    await session.run(`DELETE FROM ${this.#table} WHERE sink = $1`, [this.#sinkId]);
    await this.anchor(session);
  }
}
