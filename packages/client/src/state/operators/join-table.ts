// `joinTable`: looks up each record of a stream in a table.

import { andThen } from "../../base/async/maybe-promise.ts";
import { checkBooleans, invalidConfig } from "../../base/errors/state-errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { Varve } from "../../facade/varve.ts";
import type { Pipeline } from "../../log/transaction/options.ts";
import type { RecordOf } from "../../log/typed/inference.ts";
import { type TopicRef, topicName } from "../../log/typed/topic.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import { never } from "../stores/entry.ts";
import type { Arrival, EventTimeSettings, OperatorHost } from "../tasks/operator.ts";
import { keyOf } from "../tasks/origin.ts";
import { latestOf, leapMsMax, noTime } from "../time/event-clock.ts";
import { checkDuration, type StatefulOptions, startOperator } from "./options.ts";
import { readStored } from "./stored-record.ts";
import { keepVersion, lastRecordOf, latestRow, putRow, rowAt, type StoredRow, sinceOf } from "./table-rows.ts";

export interface JoinTableOptions<Stream, Table> extends StatefulOptions<RecordOf<Stream>> {
  /** The topic whose records are looked up in the table. */
  readonly stream: Stream;
  /** A topic whose last record for each key is that key's row. It is read from its start. */
  readonly table: Table;
  /**
   * How far, in milliseconds, records and table rows may arrive out of order. Within this limit,
   * each record is joined with the row that was valid at the record's time. A live record waits
   * this long for delayed rows.
   */
  readonly graceMs?: number | undefined;
  /** Reads the table to its end first, so that each record gets the latest row whatever their times are. */
  readonly tableFirst?: boolean | undefined;
}

/**
 * How long, in stream time, a repartitioned stream-table join keeps the old version of an updated
 * table row if `graceMs` is not set. Stream records that arrive out of order are joined with such
 * versions.
 */
const regroupedGraceMs = 60_000;
/**
 * The most keys without a table row that a join remembers, in order to warn if their row arrives
 * later.
 */
const missesMax = 1_000;

type LookupOptions = Pick<JoinTableOptions<never, never>, "graceMs" | "tableFirst" | "groupBy" | "repartition">;
type Handler<Item, Row> = (record: Item, row: Row | undefined, tx: TypedPipelineTransaction) => unknown;

/**
 * Starts a pipeline that calls `handler` with each record of `stream` and the row for its key. The
 * two topics are read in the order of their times. See docs/state.md.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function joinTable<const Stream extends TopicRef, const Table extends TopicRef>(
  varve: Varve,
  options: JoinTableOptions<Stream, Table>,
  handler: Handler<RecordOf<Stream>, RecordOf<Table>>,
): Pipeline {
  const join = handler as Handler<ConsumerRecord, ConsumerRecord>;
  return startOperator(varve, "joinTable", options, ["stream", "table", "graceMs", "tableFirst"], handler, (host) => {
    const { stream, table, graceMs, tableFirst } = options;
    if (stream === undefined || table === undefined) throw invalidConfig("joinTable needs the topics stream and table");
    checkBooleans({ tableFirst });
    if (graceMs !== undefined) checkDuration("graceMs", graceMs, 0);
    if (tableFirst && graceMs !== undefined)
      throw invalidConfig("graceMs has no effect with tableFirst; pass only one");
    const lookup = new TableLookup(host, options);
    return {
      signature: `join with the table ${topicName(table)}`,
      streams: [stream],
      table,
      tableLeadMs: tableFirst ? never : graceMs,
      eventTime: lookup.eventTime,
      onRecord(arrival) {
        const { record, raw, groupKey, tx } = arrival;
        if (raw.topic === topicName(table)) return lookup.put(arrival, keyOf(raw));
        const stored =
          options.groupBy === undefined && raw.key === null ? undefined : lookup.find(arrival, groupKey ?? keyOf(raw));
        if (stored === undefined) return join(record, undefined, tx);
        return andThen(readStored(host, stored), (row) => join(record, row, tx));
      },
    };
  });
}

/**
 * Finds the table row for each record of a stream-table join. It warns if timing has affected the
 * choice, so that replaying the inputs could give another result.
 */
class TableLookup {
  /**
   * The settings by which replaced versions of table rows expire. Undefined if the join keeps only
   * the latest rows.
   */
  readonly eventTime: EventTimeSettings | undefined;
  readonly #host: OperatorHost;
  readonly #options: LookupOptions;
  /**
   * By key, the wall time at which a stream record found no table row to join with. If a row with an
   * earlier timestamp arrives afterwards, the join warns that it missed that row.
   */
  readonly #misses = new Map<string, number>();

  constructor(host: OperatorHost, options: LookupOptions) {
    const { graceMs, groupBy, repartition, tableFirst } = options;
    const lateWarning =
      "a record or a row was more than graceMs out of order, so records may have got a row of another time; raise graceMs";
    // The table is read one grace period ahead, and a record may be one behind.
    const keptMs = graceMs === undefined ? regroupedGraceMs : 2 * graceMs;
    if (!tableFirst && (graceMs !== undefined || groupBy !== undefined || repartition))
      this.eventTime = { graceMs: keptMs, idleMs: never, marginMs: 0, closeAtEnd: false, lateWarning };
    this.#host = host;
    this.#options = options;
  }

  put(arrival: Arrival, key: string): void {
    const { state, raw, placeMs } = arrival;
    const sinceMs = Math.max(0, placeMs > this.#host.clock.wallMs() + leapMsMax ? latestOf(state.header) : placeMs);
    if (this.#hasNewerRecord(arrival, key, sinceMs)) return;
    const { usedMs = 0, table } = state.header;
    if (sinceMs < usedMs && raw.offset >= (table?.passEnd ?? 0) && !this.#options.tableFirst) {
      if (this.#options.graceMs === undefined) this.#warnOfOrder("a row arrived after records that are newer than it");
      else arrival.late();
    }
    if (this.eventTime !== undefined) keepVersion(arrival, key, sinceMs);
    putRow(arrival, key, sinceMs);
    if (raw.value !== null && raw.timestamp < (this.#misses.get(key) ?? noTime)) this.#warnOfMiss();
  }

  find(arrival: Arrival, key: string): StoredRow | undefined {
    const { graceMs, tableFirst } = this.#options;
    const { placeMs, state } = arrival;
    if (tableFirst || placeMs === noTime) return latestRow(arrival, key);
    const timeMs = graceMs === undefined ? placeMs : Math.max(placeMs, state.header.closedMs);
    if (timeMs > placeMs) arrival.late();
    state.header.usedMs = Math.max(state.header.usedMs ?? 0, Math.min(timeMs, latestOf(state.header)));
    const row = this.eventTime === undefined ? latestRow(arrival, key) : rowAt(arrival, key, timeMs);
    if (row === undefined && tableFirst === undefined) {
      if (this.#misses.size >= missesMax) this.#misses.delete(this.#misses.keys().next().value!);
      this.#misses.set(key, this.#host.clock.wallMs());
    }
    if (row === undefined || sinceOf(row) <= timeMs) return row;
    if (graceMs !== undefined) return void (tableFirst === undefined && this.#warnOfMiss());
    this.#warnOfOrder("a record got a row that is newer than itself");
    return latestRow(arrival, key);
  }

  /**
   * Whether a record of a join's table must be ignored, because a newer row is already stored for its
   * key. That can happen while the table's topic is reread, or if the key is in two of its partitions.
   */
  #hasNewerRecord({ state, raw }: Arrival, key: string, sinceMs: number): boolean {
    const { table } = state.header;
    if (table !== undefined) return raw.offset < table.passEnd && raw.offset < (lastRecordOf(state, key)?.offset ?? 0);
    const last = lastRecordOf(state, key);
    if (last === undefined || last.partition === raw.partition) return false;
    const problem = `${raw.topic} has a key in partitions ${last.partition} and ${raw.partition}, and the later timestamp counts`;
    const risk = "once compaction drops a tombstone, a rebuild would find the other partition's row";
    this.#host.warnOnce("rows.split", `${problem}; ${risk}; raise the topic's delete.retention.ms to keep them`);
    return sinceOf(last) > sinceMs;
  }

  #warnOfOrder(problem: string): void {
    const advice = "pass graceMs for the row of each record's time, or tableFirst: true for the latest row";
    this.#host.warnOnce("rows.order", `${problem}, so a rebuild may join otherwise; ${advice}`);
  }

  #warnOfMiss(): void {
    const parts = [
      "a record found no row, although the table has a later one for its key",
      "if the latest row is the right one, pass tableFirst: true without graceMs; if none is, pass tableFirst: false",
      "if compaction has removed the row of that time, it is lost, which min.compaction.lag.ms prevents",
    ];
    this.#host.warnOnce("rows.later", parts.join("; "));
  }
}
