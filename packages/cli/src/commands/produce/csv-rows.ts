// Reads CSV rows with csv-parse, adding delimiter detection, line numbers and a size limit.

import { Buffer, isUtf8 } from "node:buffer";
import { type CsvError, Parser } from "csv-parse";
import { peek, skipLines } from "./decode.ts";
import { InputError, notUtf8, type Source, tooLong } from "./input-record.ts";

export interface Row {
  readonly line: number;
  readonly inputBytes: number;
  readonly cells: readonly string[];
  /** Whether the row was split at a guessed delimiter: none was named, and the first row had none. */
  readonly isSplitByGuess: boolean;
  /** Whether the row spans lines that would each be a whole row if quotes were plain text. */
  readonly mayBeSeveral: boolean;
}

export interface Dialect {
  /** The CSV delimiter. If undefined, it is detected. */
  readonly delimiter: string | undefined;
  readonly hasQuoting: boolean;
}

const delimiters = [",", ";", "\t", "|"];
/** Matches what may precede a CSV file's first row: Excel's `sep=;` line, and blank rows. */
const preamble = /^(?:"?sep=(.)"?\r?\n)?(?:[ \t\r,;|]*\n)*/;
/** How many bytes the CSV parser may hold back at the end of a chunk. */
const lookaheadBytes = 16;
const quoteHint = ", or is a quote not closed?";
const textAfterQuote = 'invalid CSV: text follows a closing quote; quote the whole field and write inner quotes as ""';

/**
 * Parses CSV, and yields the rows of each input chunk, up to the first invalid row.
 * @throws {InputError}
 */
export async function* readRows(source: Source, { delimiter, hasQuoting }: Dialect): AsyncIterable<readonly Row[]> {
  const { recordBytesMax } = source;
  const [head, chunks] = await peek(source.chunks, (bytes) => firstRowOf(bytes, hasQuoting).endsWith("\n"));
  const [skipped, declared] = preamble.exec(head.toString())!;
  let line = source.firstLine + lineFeedsIn(skipped);
  let fedBytes = 0;
  let rowStart = 0;
  const rows: Row[] = [];
  const chosen = delimiter ?? declared;
  const candidates = chosen === undefined ? detectDelimiter(firstRowOf(head, hasQuoting), line) : [chosen];
  // The parser's raw text has only the first byte of each delimiter.
  const rawDelimiter = Buffer.from(candidates[0]!).toString("latin1", 0, 1);
  const parser = new Parser({
    delimiter: candidates.map((candidate) => Buffer.from(candidate)),
    record_delimiter: ["\r\n", "\n", "\r"],
    // Keeps the bytes, so that invalid UTF-8 is reported and not replaced.
    encoding: "latin1",
    relax_column_count: true,
    quote: hasQuoting ? '"' : false,
    // A quote inside an unquoted field is text, as in 12" pizza.
    relax_quotes: true,
    raw: true,
    on_record(parsed: unknown, { bytes }) {
      const { record: cells, raw } = parsed as { record: string[]; raw: string };
      if (bytes - rowStart > recordBytesMax) throw tooLong(line, recordBytesMax, quoteHint);
      if (hasQuoting && hasTextAfterQuote(cells, raw)) throw new InputError(line, textAfterQuote);
      // The parser's own count takes a quoted CRLF for two lines.
      const lineCount = cells.reduce((count, cell) => count + lineFeedsIn(cell), 1);
      rows.push({
        line,
        inputBytes: bytes - rowStart,
        cells: cells.map((cell) => toUtf8(cell, line)),
        isSplitByGuess: candidates.length > 1 && cells.length > 1,
        mayBeSeveral:
          lineCount > 1 &&
          raw.split(/[\r\n]+/).every((text) => text === "" || text.split(rawDelimiter).length === cells.length),
      });
      rowStart = bytes;
      line += lineCount;
      return null;
    },
  });
  // The callbacks below receive every error.
  parser.on("error", () => {});

  async function* feed(write: (done: (error?: Error | null) => void) => void): AsyncIterable<readonly Row[]> {
    const error = await new Promise<Error | null | undefined>(write);
    yield rows.splice(0);
    if (error instanceof InputError) throw error;
    if (error)
      throw new InputError(
        line,
        `invalid CSV: ${(error as CsvError).code === "CSV_QUOTE_NOT_CLOSED" ? "a quote is not closed" : error.message}`,
      );
  }

  for await (const chunk of skipLines(chunks, lineFeedsIn(skipped))) {
    yield* feed((done) => parser.write(chunk, done));
    fedBytes += chunk.length;
    // The parser's max_record_size would not stop an endless row of empty fields.
    if (fedBytes - rowStart > recordBytesMax + lookaheadBytes) throw tooLong(line, recordBytesMax, quoteHint);
  }
  yield* feed((done) => parser.end(done));
}

/**
 * Whether a CSV row has text after a closing quote, as in `"a"b`, which the parser accepts under `relax_quotes`.
 * That is usually a quoted field whose inner quotes were not doubled, so its end is unknown.
 */
function hasTextAfterQuote(cells: readonly string[], raw: string): boolean {
  if (!cells.some((cell) => cell[0] === '"')) return false;
  let at = 0;
  for (const cell of cells) {
    const written = raw[at] === '"' ? `"${cell.replaceAll('"', '""')}"` : cell;
    if (!raw.startsWith(written, at)) return true;
    at += written.length + 1;
  }
  return false;
}

/** Returns a CSV file's first row without its quoted fields, skipping blank rows and Excel's `sep=` line. */
function firstRowOf(head: Buffer, hasQuoting: boolean): string {
  const text = head.toString().replace(preamble, "");
  return /^[^\n]*\n?/.exec(hasQuoting ? text.replaceAll(/(?<=^|[,;\t|])(?:"[^"]*"?)+/g, "") : text)![0];
}

function detectDelimiter(row: string, line: number): string[] {
  const counts = delimiters.map((delimiter) => row.split(delimiter).length - 1);
  const most = Math.max(...counts);
  // A first row without any may be a title. Splitting at all of them exposes that in the next row.
  const candidates = delimiters.filter((_, at) => counts[at] === most);
  if (most === 0 || candidates.length === 1) return candidates;
  throw new InputError(line, `the delimiter could be any of ${JSON.stringify(candidates)}; name it with --delimiter`);
}

function toUtf8(latin1: string, line: number): string {
  if (!/[\x80-\xff]/.test(latin1)) return latin1;
  const bytes = Buffer.from(latin1, "latin1");
  if (!isUtf8(bytes)) throw notUtf8(line);
  return bytes.toString();
}

function lineFeedsIn(text: string): number {
  return text.includes("\n") ? text.split("\n").length - 1 : 0;
}
