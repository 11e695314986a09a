// `varve errors`: the error table, or one row of it by name or number.

import { errorTable } from "@varve/model";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { CommandError } from "../../failures/failure.ts";
import { table } from "../../terminal/table.ts";

interface Row {
  readonly name: string;
  readonly code: number;
  readonly retriable: boolean;
  readonly about: string;
}

export async function run({ args, flags, output }: Invocation<typeof formatFlags>): Promise<number> {
  const rows: readonly Row[] = Object.entries(errorTable).map(([name, row]) => ({ name, ...row }));
  const [query] = args;
  if (query === undefined) {
    if (flags.format === "json") output.json(rows);
    else output.print(table(["CODE", "NAME", "RETRIABLE", "ABOUT"], rows.map(cells)));
    return 0;
  }
  const row = rows.find(({ name, code }) => name === query.toUpperCase() || String(code) === query);
  if (row === undefined)
    throw new CommandError("notFound", `there is no error ${query}${suggestions(query, rows)}`, {
      help: "`varve errors` lists every error.",
    });
  if (flags.format === "json") output.json(row);
  else output.print(`${row.name} (${row.code}), ${row.retriable ? "retriable" : "not retriable"}\n${row.about}`);
  return 0;
}

function cells({ code, name, retriable, about }: Row): readonly (string | number)[] {
  return [code, name, retriable ? "yes" : "no", about];
}

function suggestions(query: string, rows: readonly Row[]): string {
  const words = query
    .toUpperCase()
    .split(/[^A-Z]+/)
    .filter((word) => word.length > 3);
  const near = rows.filter(({ name }) => words.some((word) => name.includes(word))).map(({ name }) => name);
  return near.length === 0 ? "" : `; perhaps ${near.slice(0, 3).join(", ")}`;
}
