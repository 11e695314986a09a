// The command line of `npm run bench`. Invalid input exits with 2.

import { existsSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { parseArgs } from "node:util";

const usage =
  "usage: npm run bench -- [--vs kafka | --walk] [--rows NAME,…] [--pairs N] [--seconds N] [--minutes N] [--partitions N] [--megabytes N] [--folder PATH] [--quick]";

export interface Flags {
  readonly isVersus: boolean;
  readonly isWalk: boolean;
  readonly rows: readonly string[] | undefined;
  readonly pairs: number | undefined;
  readonly seconds: number | undefined;
  readonly minutes: number | undefined;
  readonly partitions: number | undefined;
  readonly megabytes: number | undefined;
  readonly directory: string;
  readonly isQuick: boolean;
}

export function readFlags(): Flags {
  const text = { type: "string" } as const;
  const options = {
    vs: text,
    walk: { type: "boolean" },
    rows: text,
    pairs: text,
    seconds: text,
    minutes: text,
    partitions: text,
    megabytes: text,
    folder: text,
    quick: { type: "boolean" },
  } as const;
  try {
    const {
      vs,
      walk = false,
      rows,
      pairs,
      seconds,
      minutes,
      partitions,
      megabytes,
      folder,
      quick = false,
    } = parseArgs({ options }).values;
    if (vs !== undefined && vs !== "kafka") throw new Error(`--vs must be kafka, not "${vs}"`);
    if (vs !== undefined && minutes !== undefined)
      throw new Error("--minutes does not apply to --vs; use --rows or --pairs");
    const directory = resolve(folder || tmpdir());
    if (!existsSync(directory) || !statSync(directory).isDirectory())
      throw new Error(`${directory} is not a directory`);
    if (partitions !== undefined && !/^\d+$/.test(partitions)) throw new Error(`"${partitions}" is not a whole number`);
    const numbers = {
      pairs: positive(pairs),
      seconds: positive(seconds),
      minutes: positive(minutes),
      partitions: positive(partitions),
      megabytes: positive(megabytes),
    };
    return { isVersus: vs !== undefined, isWalk: walk, rows: rows?.split(","), ...numbers, directory, isQuick: quick };
  } catch (error) {
    return usageError(`${(error as Error).message}\n${usage}`);
  }
}

/** A name selects that row or, if there is none, the rows that it is a prefix of. */
export function selectRows<Row extends { readonly name: string }>(
  rows: readonly Row[],
  names: readonly string[] | undefined,
): readonly Row[] {
  const selected = names?.flatMap((name) => {
    const matches = rows.filter((row) => `${row.name}-`.startsWith(`${name}-`));
    if (matches.length === 0) usageError(`unknown row ${name}; choose from ${rows.map((row) => row.name).join(", ")}`);
    return matches.find((row) => row.name === name) ?? matches;
  });
  return rows.filter((row) => selected?.includes(row) ?? true);
}

function positive(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!(Number(text) > 0)) throw new Error(`"${text}" is not a positive number`);
  return Number(text);
}

function usageError(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}
