// Reads CSV rows with csv-parse, adding delimiter detection, line numbers and a size limit.

import { Buffer, isUtf8 } from "node:buffer";
import { type CsvError, Parser } from "csv-parse";
import { peek, skipLines } from "./decode.ts";
import { InputError, notUtf8, type Source, tooLong } from "./input-record.ts";

export interface Row {
  readonly line: number;
  readonly inputBytes: number;
  readonly cells: readonly string[];
}

const delimiters = [",", ";", "\t", "|"];
/** Excel's `sep=;` line, and blank rows. */
const preamble = /^(?:"?sep=(.)"?\r?\n)?(?:[ \t\r,;|]*\n)*/;
/** The parser holds back a few bytes at the end of a chunk. */
const lookaheadBytes = 16;
const quoteHint = ", or is a quote not closed?";
const unknownDelimiter =
  "the row has a comma, semicolon, tab or pipe and the first row has none; --skip-lines skips a title, --delimiter sets the delimiter";
const problems: Readonly<Record<string, string>> = {
  CSV_QUOTE_NOT_CLOSED: "a quote is not closed",
  CSV_INVALID_CLOSING_QUOTE: 'text follows a closing quote; a quote inside a field is written as ""',
  INVALID_OPENING_QUOTE: 'a quote is not at the start of its field; quote the whole field and write inner quotes as ""',
};

/** Yields the rows of each chunk, up to the first invalid one. @throws {InputError} */
export async function* readRows(source: Source, delimiter: string | undefined): AsyncIterable<readonly Row[]> {
  const { recordBytesMax } = source;
  const [head, chunks] = await peek(source.chunks, (bytes) => firstRowOf(bytes).endsWith("\n"));
  const [skipped, declared] = preamble.exec(head.toString())!;
  let line = source.firstLine + lineFeedsIn(skipped);
  let fedBytes = 0;
  let rowStart = 0;
  const rows: Row[] = [];
  const chosen = delimiter ?? declared;
  const candidates = chosen === undefined ? detectDelimiter(firstRowOf(head), line) : [chosen];
  const parser = new Parser({
    delimiter: candidates.map((candidate) => Buffer.from(candidate)),
    record_delimiter: ["\r\n", "\n", "\r"],
    // Keeps the bytes, so that invalid UTF-8 is reported and not replaced.
    encoding: "latin1",
    relax_column_count: true,
    on_record(cells: string[], { bytes }) {
      if (bytes - rowStart > recordBytesMax) throw tooLong(line, recordBytesMax, quoteHint);
      if (candidates.length > 1 && cells.length > 1) throw new InputError(line, unknownDelimiter);
      rows.push({ line, inputBytes: bytes - rowStart, cells: cells.map((cell) => toUtf8(cell, line)) });
      rowStart = bytes;
      // The parser's own count takes a quoted CRLF for two lines.
      line += cells.reduce((count, cell) => count + lineFeedsIn(cell), 1);
      return null;
    },
  });
  // The callbacks below receive every error.
  parser.on("error", () => {});

  async function* feed(write: (done: (error?: Error | null) => void) => void): AsyncIterable<readonly Row[]> {
    const error = await new Promise<Error | null | undefined>(write);
    yield rows.splice(0);
    if (error instanceof InputError) throw error;
    if (error) throw new InputError(line, `invalid CSV: ${problems[(error as CsvError).code] ?? error.message}`);
  }

  for await (const chunk of skipLines(chunks, lineFeedsIn(skipped))) {
    yield* feed((done) => parser.write(chunk, done));
    fedBytes += chunk.length;
    // The parser's max_record_size would not stop an endless row of empty fields.
    if (fedBytes - rowStart > recordBytesMax + lookaheadBytes) throw tooLong(line, recordBytesMax, quoteHint);
  }
  yield* feed((done) => parser.end(done));
}

/** The first row after the preamble, without its quoted text. */
function firstRowOf(head: Buffer): string {
  const unquoted = head
    .toString()
    .replace(preamble, "")
    .replaceAll(/"[^"]*"?/g, "");
  return /^[^\n]*\n?/.exec(unquoted)![0];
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
