// `varve.table`: a live view of a compacted topic, in memory.

import { describeValue } from "../../base/errors/describe-value.ts";
import { invalidConfig } from "../../base/errors/state-errors.ts";
import { unknownOptionNames } from "../../base/options/option-names.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { type TopicRef, topicName } from "../typed/topic.ts";
import type { Table, TableOptions } from "./contract.ts";
import { LiveTable, type TableClient } from "./live-table.ts";
import { type CreateRowSource, rowSourceOption } from "./row-source.ts";
import { Rows } from "./rows.ts";
import { TopicSource } from "./topic-source.ts";

export type { RowOf, Table, TableChange, TableOptions } from "./contract.ts";

/**
 * Opens a table, and resolves when it has caught up with its topic.
 * @throws {ClusterError} INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION; {InvalidRecordError}
 */
export async function openTable<Value>(
  varve: TableClient,
  context: ClientContext,
  topic: TopicRef,
  given: TableOptions & { readonly [rowSourceOption]?: CreateRowSource },
): Promise<Table<Value>> {
  const options = given ?? {};
  const name = topicName(topic);
  if (typeof name !== "string") throw invalidConfig(`table takes one topic, not ${describeValue(topic)}`);
  checkOptions(options);
  const createSource: CreateRowSource = options[rowSourceOption] ?? ((host) => new TopicSource(host, topic, options));
  const rows = new Rows<Value>(options.freeze === true);
  return LiveTable.open({ varve, context, name, rows, createSource }, options.signal);
}

function checkOptions(options: TableOptions): void {
  const { onInvalid, onMisplaced, partitioner, invalidRows, freeze } = options;
  const known = ["signal", "onInvalid", "onMisplaced", "partitioner", "invalidRows", "freeze"];
  for (const name of unknownOptionNames(options, known))
    throw invalidConfig(`table has no option ${JSON.stringify(name)}`);
  for (const [name, value] of Object.entries({ onInvalid, onMisplaced, partitioner })) {
    if (value !== undefined && typeof value !== "function")
      throw invalidConfig(`${name} is ${describeValue(value)}; expected a function`);
  }
  if (freeze !== undefined && typeof freeze !== "boolean")
    throw invalidConfig(`freeze is ${describeValue(freeze)}; expected true or false`);
  if (invalidRows === undefined) return;
  if (invalidRows !== "fail-table" && invalidRows !== "fail-key")
    throw invalidConfig(`invalidRows is ${describeValue(invalidRows)}; expected "fail-table" or "fail-key"`);
  if (onInvalid !== undefined) throw invalidConfig("onInvalid skips invalid records, so invalidRows cannot be set too");
}
