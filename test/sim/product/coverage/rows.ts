// What the product seeds must call: every row of the operation table, and every CLI command that connects to a cluster.
// Both lists come from the product, so a new operation or command is a gap until a seed calls it.

import { readdirSync } from "node:fs";
import { tree } from "@varve/cli";
import { type Operation, sessionMethods } from "../../../../packages/transports/grpc/test/tables.ts";
import { callCounter, rowOfCommand, rowOfMethod } from "./calls.ts";
import { reasonsNotCalled } from "./reasons.ts";

const tableDirectory = new URL("../../../../packages/transports/grpc/src/operations/", import.meta.url);

async function loadOperations(): Promise<Operation[]> {
  const files = readdirSync(tableDirectory).filter((name) => name.endsWith(".ts"));
  const modules: object[] = await Promise.all(files.map((name) => import(new URL(name, tableDirectory).href)));
  const members = modules.flatMap(Object.values).flatMap((exported) => Object.values(Object(exported)));
  return members.filter((member): member is Operation => Object(member).encodeRequest !== undefined);
}

/** The methods of the client listener, and the commands. */
export const clientRows: readonly string[] = [
  ...sessionMethods().map(rowOfMethod),
  ...tree.filter(({ flags }) => "bootstrap" in flags).map(({ path }) => rowOfCommand(path)),
];

/** The operations that only nodes call. A forwarded operation is a client's row, although it has a second path. */
export const nodeRows: readonly string[] = [
  ...new Set(
    (await loadOperations()).filter(({ route }) => !route.startsWith("forward")).map(({ path }) => rowOfMethod(path)),
  ),
].filter((row) => !clientRows.includes(row));

/** The rows that have neither been called nor have a reason. @param counters the names of the seeds' trace counters. */
export function uncalledRows(rows: readonly string[], counters: ReadonlySet<string>): readonly string[] {
  return rows.filter((row) => !counters.has(callCounter(row)) && !(row in reasonsNotCalled));
}

/** The reasons for rows that no longer exist, or have been called after all. */
export function outdatedReasons(counters: ReadonlySet<string>): readonly string[] {
  const rows = [...clientRows, ...nodeRows];
  return Object.keys(reasonsNotCalled).filter((row) => !rows.includes(row) || counters.has(callCounter(row)));
}
