// Moves a sink's stored positions: back to the start, or past a loss. Running members follow by themselves.

import type { Varve } from "@varve/client";
import { findFirst, findTopic, offsetAt, readEntry } from "../base/log-entry.ts";
import { checkFunction } from "../base/options.ts";
import { Database } from "../database/database.ts";
import type { Session } from "../database/driver.ts";
import type { TransactionOf } from "../database/transaction-of.ts";
import { type SinkOptions, sinkOptionNames, sinkSettings } from "./options.ts";
import { findMismatch, findMissing } from "./position-checks.ts";
import { nameOf, type Position, Positions } from "./positions.ts";
import { checkVersion } from "./tables.ts";

/** The options that identify a sink. Its whole options object may be passed. */
export type SinkName = Pick<SinkOptions, "id" | "topics" | "schema">;

export interface RewindOptions extends SinkName {
  /** Rewinds although retention has deleted the first records of a topic. */
  readonly allowPartial?: boolean | undefined;
}

/**
 * Makes a sink apply its topics again from their start. `reset` empties the sink's tables in the same
 * transaction, so the sink may keep running.
 *
 * ```ts
 * await rewindSink(varve, pool, { id: "totals", topics: orders }, (db) => db.query("TRUNCATE totals"));
 * ```
 * @throws if a topic is missing or has lost its first records. Then nothing has changed.
 */
export async function rewindSink<Client extends object>(
  varve: Varve,
  client: Client,
  options: RewindOptions,
  reset: (db: TransactionOf<Client>) => unknown,
): Promise<void> {
  const { id, label, topics, tables } = sinkSettings("rewindSink", options, [...sinkOptionNames, "allowPartial"]);
  checkFunction(label, "reset", reset);
  const database = new Database(label, client);
  await checkVersion(database, tables);
  for (const topic of topics.keys()) {
    const trimmed = (await varve.admin.listOffsets(topic, "earliest")).find(({ offset }) => offset! > 0);
    if (trimmed !== undefined && options.allowPartial !== true)
      throw new Error(
        `${label}: ${nameOf(trimmed)} starts at offset ${trimmed.offset}, so a rebuilt table would lack the earlier ` +
          "records; pass allowPartial to rewind anyway",
      );
  }
  const prepare = (session: Session) => new Positions(database, tables, id).clear(session);
  await database.transaction(reset, { prepare, isolation: "read committed" });
}

/**
 * Accepts what a `SinkError` has reported, and leaves the sink's tables as they are. Each position that does not
 * fit its partition moves to the first record that the sink has not seen, and missing ones to the group's offsets.
 * Start the sink again afterwards.
 * @returns the positions that have moved.
 */
export async function resumeSink(
  varve: Varve,
  client: object,
  options: SinkName,
): Promise<{ readonly topic: string; readonly partition: number; readonly from: number; readonly to: number }[]> {
  const settings = sinkSettings("resumeSink", options, sinkOptionNames);
  const { id, label, topics, tables } = settings;
  const database = new Database(label, client);
  await checkVersion(database, tables);
  const positions = new Positions(database, tables, id);
  const moves: (readonly [Position | undefined, Position])[] = [];
  for (const offset of await findMissing(varve, positions, settings, undefined)) {
    const topicId = (await findTopic(varve, offset.topic, undefined))?.topicId;
    if (topicId !== undefined) moves.push([undefined, { ...offset, topicId, leaderEpoch: null }]);
  }
  for (const from of (await positions.read()).values()) {
    const to = topics.has(from.topic) ? await nearestFit(varve, from) : undefined;
    if (to !== undefined) moves.push([from, to]);
  }
  const prepare = async (session: Session) => {
    await positions.anchor(session);
    for (const [from, to] of moves) await positions.move(session, from, to);
  };
  await database.transaction(() => {}, { prepare, isolation: "read committed" });
  return moves.map(([from, { topic, partition, next }]) => ({ topic, partition, from: from?.next ?? 0, to: next }));
}

/**
 * Returns the position at which a sink can continue after a loss of records. Undefined if the stored position is
 * still valid.
 */
async function nearestFit(varve: Varve, position: Position): Promise<Position | undefined> {
  const mismatch = await findMismatch(varve, position, undefined);
  if (mismatch === undefined) return undefined;
  const { topicId, partitionCount } = (await findTopic(varve, position.topic, undefined))!;
  const at = (next: number) => ({ ...position, topicId, next, leaderEpoch: null });
  if (position.partition >= partitionCount) return at(0);
  const start = await offsetAt(varve, position, "earliest", undefined);
  if (mismatch !== "diverged") return at(start);
  const isUnseen = async (offset: number) => {
    const entry = await readEntry(varve, { ...position, offset }, "read-uncommitted", undefined);
    if (entry.kind !== "held") return entry.kind === "missing";
    return position.leaderEpoch !== null && (entry.leaderEpoch ?? -1) > position.leaderEpoch;
  };
  return at(await findFirst(start, position.next - 1, isUnseen));
}
