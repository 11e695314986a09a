// Chooses the input format of `produce` and checks that its flags fit together.

import type { Buffer } from "node:buffer";
import { UsageError } from "../../definition/command.ts";
import type { FlagValues } from "../../definition/flags.ts";
import { separatorBytes } from "../../parsing/line-formats.ts";
import { decode, decoderOf, skipLines } from "./decode.ts";
import type { InputRecords } from "./input-record.ts";
import { readJson } from "./json.ts";
import type { produceFlags } from "./produce-flags.ts";
import { readText } from "./text.ts";
import type { Warnings } from "./warnings.ts";

export type ProduceFlags = FlagValues<typeof produceFlags>;

const formatsOfFlag: readonly (readonly [keyof ProduceFlags, readonly ProduceFlags["input"][]])[] = [
  ["key-column", ["csv", "json", "json-value"]],
  ["value-column", ["csv"]],
  ["columns", ["csv"]],
  ["delimiter", ["csv"]],
  ["literal-quotes", ["csv"]],
  ["decimal-comma", ["csv"]],
  ["encoding", ["text", "csv", "json", "json-value", "json-envelope"]],
];

/**
 * Returns the parser for the input format that the flags select.
 * @param undeclared the input's path, or `-`, if the user named no format.
 * @throws {UsageError}
 */
export function readerFor(
  flags: ProduceFlags,
  warnings: Warnings,
  undeclared?: string,
): (bytes: AsyncIterable<Buffer>) => InputRecords {
  const { input, "key-column": keyColumn, "skip-lines": skipped } = flags;
  const misplaced = formatsOfFlag.filter(
    ([name, formats]) => flags[name] !== undefined && flags[name] !== false && !formats.includes(input),
  );
  if (misplaced.length > 0)
    throw new UsageError(misplaced.map(([name, formats]) => `--${name} needs --input ${formats.join(" or ")}`));
  const separator = flags["key-separator"] === undefined ? undefined : separatorBytes(flags["key-separator"]);
  if (separator !== undefined && input === "csv")
    throw new UsageError(["-i csv takes --key-column and --delimiter, not --key-separator"]);
  if (flags["decimal-comma"] && (flags["value-schema"] ?? flags["key-schema"]) === undefined)
    throw new UsageError(["--decimal-comma needs --value-schema or --key-schema; without one, cells stay text"]);
  if (flags.delimiter === "") throw new UsageError(["--delimiter is empty"]);
  const encoding = flags.encoding === undefined ? undefined : parseEncoding(flags.encoding);

  return async function* (bytes) {
    const isExact = input === "exact";
    const chunks = skipLines(isExact ? bytes : decode(bytes, encoding), skipped);
    const source = { chunks, firstLine: skipped + 1, recordBytesMax: flags["line-bytes-max"] };
    if (input === "csv") {
      const { readCsv } = await import("./csv.ts");
      const delimiter = flags.delimiter?.replaceAll("\\t", "\t");
      const options = { delimiter, hasQuoting: !flags["literal-quotes"], columns: flags.columns?.split(",") };
      yield* readCsv(source, { ...options, keyColumn, valueColumn: flags["value-column"] }, warnings);
    } else if (isExact || input === "text") {
      const extension = /\.(jsonl?|ndjson|[ct]sv)(?:\.gz)?$/i.exec(undeclared ?? "")?.[1];
      if (extension !== undefined) warnings.add(/json/i.test(extension) ? "jsonAsText" : "csvAsText", source.firstLine);
      yield* readText(
        source,
        { isExact, isDefault: undeclared !== undefined && extension === undefined, separator },
        warnings,
      );
    } else {
      const ignoresPartition = flags.repartition || flags.partition !== undefined;
      const isPlain = input === "json-value" || keyColumn !== undefined;
      const declared = isPlain ? "value" : input === "json-envelope" ? "envelope" : undefined;
      yield* readJson(source, { declared, keyColumn, ignoresPartition }, warnings);
    }
  };
}

function parseEncoding(label: string): string {
  try {
    return decoderOf(label).encoding;
  } catch {
    throw new UsageError([
      `--encoding is a name such as windows-1252, utf-16le or shift_jis, not ${JSON.stringify(label)}`,
    ]);
  }
}
