// `-i csv`: one record per row. Without a schema cells stay text, so 007 and 1,50 are stored as written.

import { excerpt } from "@varve/record";
import { counted } from "../../terminal/table.ts";
import { lookaheadRows, withLookahead } from "./csv-lookahead.ts";
import { type Dialect, type Row, readRows } from "./csv-rows.ts";
import { InputError, type InputRecord, type InputRecords, type Source } from "./input-record.ts";
import { indexOfName } from "./names.ts";
import type { Warnings } from "./warnings.ts";

export interface CsvOptions extends Dialect {
  /** The column names of a file without a header. */
  readonly columns: readonly string[] | undefined;
  readonly keyColumn: string | undefined;
  /** The CSV column that holds the record's value. If undefined, the value is the whole row as a JSON object. */
  readonly valueColumn: string | undefined;
}

/**
 * Advice for a bad CSV header. The flags it names change the record numbers that `--resume` uses, so they are
 * suggested only before the first record is sent.
 */
const headerHint = "--skip-lines skips a title, --columns replaces a missing header, --delimiter sets the delimiter";

export async function* readCsv(source: Source, options: CsvOptions, warnings: Warnings): InputRecords {
  let header = options.columns && new Header(options.columns, undefined, options);
  let hasRecords = false;

  function* toRecords(rows: readonly Row[]): Iterable<InputRecord> {
    for (const row of rows) {
      const { cells, line } = row;
      if (cells.every(isBlank)) continue;
      if (header === undefined) {
        rejectTitle(rows.slice(0, lookaheadRows).filter((other) => !other.cells.every(isBlank)));
        header = new Header(cells, line, options);
        if (cells.some((cell) => /^\s*-?\d[\d.,:/-]*$/.test(cell))) warnings.add("numericHeader", line);
        else if (/^(#|\/\/)\s+\S|^```|:\s/.test(cells[0]!)) warnings.add("titleHeader", line);
      } else if (header.isRepeatedBy(cells)) warnings.add("repeatedHeader", line);
      else {
        if (!header.fits(row)) throw header.mismatch(row, hasRecords);
        if (!hasRecords) header.warnOfGap(row, warnings);
        hasRecords = true;
        yield header.toRecord(row, warnings);
      }
    }
  }

  for await (const rows of withLookahead(readRows(source, options))) yield toRecords(rows);
}

/**
 * Rejects CSV that seems to start with a title, because a table of another width begins within the first rows.
 * @throws {InputError}
 */
function rejectTitle(rows: readonly Row[]): void {
  const width = widthOf(rows[0]?.cells ?? []);
  const at = rows.findIndex(({ cells }) => cells.length < width || widthOf(cells) > width);
  // The first record's own error covers a mismatch right after the header.
  if (at < 2) return;
  const { cells, line } = rows[at]!;
  if (width > 1 && cells.length !== rows[at + 1]?.cells.length) return;
  const title = `if the lines before it are a title, --skip-lines ${line - 1} skips them`;
  const otherwise = width === 1 ? "--delimiter sets the delimiter" : "otherwise correct the row";
  throw new InputError(
    line,
    `the row has ${counted(cells.length, "field")} and those before it have ${width}; ${title}; ${otherwise}`,
  );
}

class Header {
  readonly #line: number | undefined;
  readonly #names: readonly string[];
  readonly #quotedNames: readonly string[];
  readonly #keyAt: number | undefined;
  readonly #valueAt: number | undefined;

  constructor(cells: readonly string[], line: number | undefined, { keyColumn, valueColumn }: CsvOptions) {
    const names = cells.slice(0, widthOf(cells)).map((cell) => cell.trim());
    const invalid = (problem: string) =>
      new InputError(line, `the header ${excerpt(names.join(", "))} ${problem}; ${headerHint}`);
    const seen = new Set<string>();
    for (const name of names) {
      if (seen.has(name)) throw invalid(`has two columns named ${excerpt(name)}`);
      seen.add(name);
    }
    [this.#keyAt, this.#valueAt] = [keyColumn, valueColumn].map((name) => {
      if (name === undefined) return undefined;
      const at = indexOfName(names, name);
      if (at < 0) throw invalid(`has no column ${excerpt(name)}`);
      return at;
    });
    this.#line = line;
    this.#names = names;
    this.#quotedNames = names.map((name) => JSON.stringify(name));
  }

  /**
   * Whether a row repeats the CSV header, as in concatenated files. Always false with a single column, where that
   * row is as likely to be data.
   */
  isRepeatedBy(cells: readonly string[]): boolean {
    return this.#names.length > 1 && this.#names.every((name, at) => name === cells[at]?.trim());
  }

  fits({ cells, isSplitByGuess }: Row): boolean {
    return !isSplitByGuess && cells.length >= this.#names.length && widthOf(cells) <= this.#names.length;
  }

  mismatch({ cells, line, isSplitByGuess }: Row, isAfterRecords: boolean): InputError {
    const problem = isSplitByGuess
      ? "the row has a comma, semicolon, tab or pipe and the first row has none"
      : `the row has ${counted(cells.length, "field")} and the header ${excerpt(this.#names.join(", "))} has ${this.#names.length}`;
    const rowHint = isSplitByGuess
      ? "quote the cell, or name another delimiter with --delimiter"
      : "correct or delete the row";
    return new InputError(line, `${problem}; ${isAfterRecords ? rowHint : headerHint}`);
  }

  /** Warns if a blank line follows a single-column CSV header, which suggests that the header is really a title. */
  warnOfGap(first: Row, warnings: Warnings): void {
    if (this.#names.length === 1 && this.#line !== undefined && first.line > this.#line + 1)
      warnings.add("titleHeader", this.#line);
  }

  toRecord({ cells, line, inputBytes, mayBeSeveral }: Row, warnings: Warnings): InputRecord {
    if (mayBeSeveral) warnings.add("swallowedRows", line);
    const key = this.#keyAt === undefined ? undefined : cells[this.#keyAt];
    if (key === "") warnings.add("emptyKey", line);
    if (cells.some((cell) => cell !== cell.trim())) warnings.add("paddedCell", line);
    const mayBeUnits = line - 1 === this.#line && cells[0] === "" && !cells.some((cell) => /\d/.test(cell));
    if (mayBeUnits || /^(grand |sub)?totals?:?$/i.test(cells[0]!)) warnings.add("notData", line);
    return {
      line,
      inputBytes,
      key: key || undefined,
      value: this.#valueAt === undefined ? this.#toJson(cells) : cells[this.#valueAt]!,
      row: this.#valueAt === undefined ? { header: this.#names, cells } : undefined,
    };
  }

  /**
   * Converts a CSV row to a JSON object. It is built as text, because an object would move numeric names to the
   * front.
   */
  #toJson(cells: readonly string[]): string {
    return `{${this.#quotedNames.map((name, at) => `${name}:${JSON.stringify(cells[at])}`).join(",")}}`;
  }
}

/** Counts a row's cells, without the trailing blank ones with which spreadsheets pad rows. */
function widthOf(cells: readonly string[]): number {
  return cells.findLastIndex((cell) => !isBlank(cell)) + 1;
}

function isBlank(cell: string): boolean {
  return cell.trim() === "";
}
