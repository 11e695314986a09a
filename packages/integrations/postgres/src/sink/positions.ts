// A sink's positions in the database. They alone decide what has been applied; the group's offsets only show lag.

import type { TopicPartition } from "@varve/client";
import type { Database } from "../database/database.ts";
import type { Connection } from "../database/pool.ts";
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
      'leaderEpoch', leader_epoch)::text AS json FROM ${this.#table} WHERE sink = $1`;
    const rows = await this.#database.queryJson<Position>(sql, [this.#sinkId], signal);
    return new Map(rows.map((row) => [nameOf(row), row]));
  }

  /**
   * Replaces a sink's stored position in a partition, and locks it until the transaction ends. It must be the
   * transaction's first statement.
   * @param from undefined if the partition has no stored position.
   * @throws {PositionMoved} unless the stored position is `from`.
   */
  async move(db: Connection, from: Position | undefined, to: Position): Promise<void> {
    const values = [this.#sinkId, to.topic, to.partition, to.topicId, to.next, to.leaderEpoch];
    const { rows } = await (from === undefined
      ? db.query(
          `INSERT INTO ${this.#table} (sink, topic, partition, topic_id, next_offset, leader_epoch)
           VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING RETURNING 1`,
          values,
        )
      : db.query(
          `UPDATE ${this.#table} SET topic_id = $4, next_offset = $5, leader_epoch = $6
           WHERE sink = $1 AND topic = $2 AND partition = $3 AND topic_id = $7 AND next_offset = $8
             AND leader_epoch IS NOT DISTINCT FROM $9 RETURNING 1`,
          [...values, from.topicId, from.next, from.leaderEpoch],
        ));
    if (rows.length === 0) throw new PositionMoved(`the stored position in ${nameOf(to)} has changed`);
  }

  /** Deletes all of the sink's positions. Until the transaction ends, no sink commits a batch. */
  async clear(db: Connection): Promise<void> {
    // Row locks would miss a member that is inserting its first position.
    await db.query(`LOCK TABLE ${this.#table} IN EXCLUSIVE MODE`);
    await db.query(`DELETE FROM ${this.#table} WHERE sink = $1`, [this.#sinkId]);
  }
}
