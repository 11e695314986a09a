// `joinTable`: looks up each record of a stream in a table.

import type { ConsumerRecord, RecordJson } from "../../consumer/consumer-record.ts";
import type { Pipeline } from "../../transaction/options.ts";
import type { RecordOf } from "../../typed/inference.ts";
import { type TopicRef, topicName } from "../../typed/topic.ts";
import type { TypedPipelineTransaction } from "../../typed/transactions.ts";
import { andThen } from "../../typed/values.ts";
import type { Varve } from "../../varve.ts";
import { keyOf } from "../engine/origin.ts";
import type { PartitionState } from "../engine/partition-state.ts";
import { invalidConfig } from "../errors.ts";
import { type StatefulOptions, startOperator } from "../options.ts";
import { readStored } from "./stored-record.ts";

export interface JoinTableOptions<Stream, Table> extends StatefulOptions<RecordOf<Stream>> {
  readonly stream: Stream;
  /** A topic whose last record for each key is that key's row. It is read from its start. */
  readonly table: Table;
}

type StoredRow = RecordJson & { readonly pass: number };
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
  return startOperator(varve, "joinTable", options, ["stream", "table"], handler, (host) => {
    const { stream, table } = options;
    if (stream === undefined || table === undefined) throw invalidConfig("joinTable needs the topics stream and table");
    return {
      signature: `join with the table ${topicName(table)}`,
      streams: [stream],
      table,
      onTombstone(state, raw) {
        if (!hasNewerRow(state, raw)) state.put(`k${keyOf(raw)}`, null);
      },
      onRecord({ state, record, raw, groupKey, firstInputOffset, tx }) {
        const { pass, passEnd } = state.header.table!;
        if (raw.topic === topicName(table)) {
          if (!hasNewerRow(state, raw)) state.put(`k${keyOf(raw)}`, JSON.stringify({ ...raw.toJSON(), pass }));
          return;
        }
        const stored = groupKey === undefined && raw.key === null ? undefined : rowOf(state, groupKey ?? keyOf(raw));
        if (stored === undefined || (stored.pass !== pass && firstInputOffset >= passEnd))
          return join(record, undefined, tx);
        return andThen(readStored(host, stored), (row) => join(record, row, tx));
      },
    };
  });
}

function rowOf(state: PartitionState, key: string): StoredRow | undefined {
  const entry = state.get(`k${key}`);
  const row = entry === undefined ? undefined : (JSON.parse(entry) as StoredRow);
  return row !== undefined && row.pass >= state.header.table!.passMin ? row : undefined;
}

/** Only while the table is read again. */
function hasNewerRow(state: PartitionState, raw: ConsumerRecord): boolean {
  return raw.offset < state.header.table!.passEnd && raw.offset < (rowOf(state, keyOf(raw))?.offset ?? 0);
}
