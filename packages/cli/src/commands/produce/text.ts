// `-i text` and `-i exact`: one record per line.

import { type Buffer, isUtf8 } from "node:buffer";
import { bomLength } from "./decode.ts";
import { Fragments } from "./fragments.ts";
import { type InputRecord, type InputRecords, type Source, tooLong } from "./input-record.ts";
import type { Warnings } from "./warnings.ts";

const lineFeed = 10;
const carriageReturn = 13;
const quote = 34;
/**
 * Matches a first line that suggests JSON input: the start of an array of objects, of a pretty-printed object, or
 * of exported records.
 */
const jsonStart = /^\s*(?:[[{]\s*$|\[\s*\{\s*(?:"|$)|\{"topic":"[^"]*","partition":\d+,"offset":)/;

export interface TextOptions {
  /** Whether line ends and byte order marks are kept in the records (`-i exact`). */
  readonly isExact: boolean;
  /** True if the user named no input format, so that the input may really be JSON. */
  readonly isDefault: boolean;
  /** The bytes between key and value on each line, if lines have keys. */
  readonly separator: Buffer | undefined;
}

export async function* readText(
  { chunks, firstLine, recordBytesMax }: Source,
  { isExact, isDefault, separator }: TextOptions,
  warnings: Warnings,
): InputRecords {
  const fragments = new Fragments();
  // Searching for a number is several times faster than for a buffer.
  const needle = separator?.length === 1 ? separator[0]! : separator;
  let line = firstLine - 1;

  function* split(chunk: Buffer): Iterable<InputRecord> {
    // One check for all lines but the first, which may have begun in another chunk.
    const isClean = isExact || (!chunk.includes(carriageReturn) && isUtf8(chunk));
    for (let start = 0; start < chunk.length;) {
      const end = chunk.indexOf(lineFeed, start) + 1;
      const part = chunk.subarray(start, end || chunk.length);
      if (fragments.byteLength + part.length > recordBytesMax) throw tooLong(line + 1, recordBytesMax);
      if (end === 0) fragments.add(part);
      else yield toRecord(fragments.finish(part), isClean && start > 0);
      start += part.length;
    }
  }

  function toRecord(bytes: Buffer, isClean: boolean): InputRecord {
    line += 1;
    const text = isExact ? bytes : strip(bytes, isClean);
    if (isDefault && line === firstLine && jsonStart.test(text.toString("latin1", 0, 512)))
      warnings.add("jsonAsText", line);
    const at = needle === undefined ? -1 : text.indexOf(needle);
    if (at < 0) {
      if (needle !== undefined && text.length > 0) warnings.add("noSeparator", line);
      return { line, inputBytes: bytes.length, key: undefined, value: text };
    }
    const value = text.subarray(at + separator!.length);
    if (!isExact && (text[0] === quote || value[0] === quote)) warnings.add("quoted", line);
    return { line, inputBytes: bytes.length, key: text.subarray(0, at), value };
  }

  function strip(bytes: Buffer, isClean: boolean): Buffer {
    let end = bytes.length;
    if (bytes[end - 1] === lineFeed) end -= 1;
    if (bytes[end - 1] === carriageReturn) end -= 1;
    // Concatenated files have a byte order mark each.
    const text = bytes.subarray(bomLength(bytes), end);
    if (text.length === 0) warnings.add("emptyLine", line);
    if (!isClean && !isUtf8(text)) warnings.add("notUtf8", line);
    if (!isClean && text.includes(carriageReturn)) warnings.add("carriageReturn", line);
    return text;
  }

  for await (const chunk of chunks) yield split(chunk);
  if (fragments.byteLength > 0) yield [toRecord(fragments.finish(), false)];
}
