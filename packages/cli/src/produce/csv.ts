// `-i csv`: one record per row. Cells stay text, so 007 and 1,50 are stored as written.

import { excerpt } from "@varve/record";
import { counted } from "../terminal/table.ts";
import { type Row, readRows } from "./csv-rows.ts";
import { InputError, type InputRecord, type InputRecords, type Source } from "./input-record.ts";
import type { Warnings } from "./warnings.ts";

export interface CsvOptions {
  readonly delimiter: string | undefined;
  /** The column names of a file without a header. */
  readonly columns: readonly string[] | undefined;
  readonly keyColumn: string | undefined;
  /** Without it, the value is the row as a JSON object. */
  readonly valueColumn: string | undefined;
}

const headerHint = "--skip-lines skips a title, --columns replaces a missing header, --delimiter sets the delimiter";

export async function* readCsv(source: Source, options: CsvOptions, warnings: Warnings): InputRecords {
  let header = options.columns && new Header(options.columns, undefined, options);

  function* toRecords(rows: readonly Row[]): Iterable<InputRecord> {
    for (const row of rows) {
      const { cells, line } = row;
      if (cells.every(isBlank)) continue;
      if (header === undefined) {
        if (cells.some((cell) => /^\s*-?\d[\d.,:/-]*$/.test(cell))) warnings.add("numericHeader", line);
        header = new Header(cells, line, options);
      } else if (header.isRepeatedBy(cells)) warnings.add("repeatedHeader", line);
      else yield header.toRecord(row, warnings);
    }
  }

  for await (const rows of readRows(source, options.delimiter)) yield toRecords(rows);
}

class Header {
  readonly #line: number | undefined;
  readonly #names: readonly string[];
  readonly #quotedNames: readonly string[];
  readonly #keyAt: number | undefined;
  readonly #valueAt: number | undefined;

  constructor(cells: readonly string[], line: number | undefined, { keyColumn, valueColumn }: CsvOptions) {
    // Spreadsheets pad rows with empty cells.
    const names = cells.slice(0, cells.findLastIndex((cell) => !isBlank(cell)) + 1).map((cell) => cell.trim());
    const invalid = (problem: string) => new InputError(line, `the header ${excerpt(names.join(", "))} ${problem}; ${headerHint}`);
    const seen = new Set<string>();
    for (const name of names) {
      if (seen.has(name)) throw invalid(`has two columns named ${excerpt(name)}`);
      seen.add(name);
    }
    [this.#keyAt, this.#valueAt] = [keyColumn, valueColumn].map((name) => {
      if (name === undefined) return undefined;
      if (!seen.has(name)) throw invalid(`has no column ${excerpt(name)}`);
      return names.indexOf(name);
    });
    this.#line = line;
    this.#names = names;
    this.#quotedNames = names.map((name) => JSON.stringify(name));
  }

  /** As in concatenated files. With a single column, that row is as likely to be data. */
  isRepeatedBy(cells: readonly string[]): boolean {
    return this.#names.length > 1 && this.#names.every((name, at) => name === cells[at]?.trim());
  }

  toRecord({ cells, line, inputBytes }: Row, warnings: Warnings): InputRecord {
    const { length } = this.#names;
    if (cells.length < length || !cells.slice(length).every(isBlank)) {
      const header = excerpt(this.#names.join(", "));
      throw new InputError(line, `the row has ${counted(cells.length, "field")} and the header ${header} has ${length}; ${headerHint}`);
    }
    const key = this.#keyAt === undefined ? undefined : cells[this.#keyAt];
    if (key === "") warnings.add("emptyKey", line);
    if (cells.some((cell) => cell !== cell.trim())) warnings.add("paddedCell", line);
    const mayBeUnits = line - 1 === this.#line && cells[0] === "" && !cells.some((cell) => /\d/.test(cell));
    if (mayBeUnits || /^(grand |sub)?totals?:?$/i.test(cells[0]!)) warnings.add("notData", line);
    return { line, inputBytes, key: key || undefined, value: this.#valueAt === undefined ? this.#toJson(cells) : cells[this.#valueAt]! };
  }

  /** Built as text, because an object would move numeric names to the front. */
  #toJson(cells: readonly string[]): string {
    return `{${this.#quotedNames.map((name, at) => `${name}:${JSON.stringify(cells[at])}`).join(",")}}`;
  }
}

function isBlank(cell: string): boolean {
  return cell.trim() === "";
}
