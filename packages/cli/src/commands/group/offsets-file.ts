// Reads offsets files: the text and JSON of `group export`, and CSV from Kafka's tools or a
// spreadsheet.

import type { GroupSubscription, SeekOffset } from "@varve/client";
import { commitOffsetsMax, decodeFile, tryDecodeFile } from "@varve/model";
import { CommandError } from "../../failures/failure.ts";
import { inputName, readInput } from "../../files/read-input.ts";
import { printable } from "../../terminal/table.ts";

const fileBytesMax = 16_777_216;
const columnNames = ["topic", "partition", "offset"];
const help = "Nothing was changed. Each line is TOPIC PARTITION OFFSET, as `varve group export` writes it.";

/**
 * The prefix of the line on which `group export` saves a group's subscription. Older versions take the line for a
 * comment.
 */
export const subscriptionComment = "# subscription ";

export interface OffsetsFile {
  readonly offsets: readonly SeekOffset[];
  readonly subscription: GroupSubscription | undefined;
}

/** An entry of an offsets file before validation, with its place in the file. */
type Entry = readonly [where: string, fields: Readonly<Record<string, unknown>>];

/**
 * Reads a file of group offsets, in text, JSON or CSV.
 * @param path `-` reads standard input.
 * @throws {CommandError} naming the first invalid entry.
 */
export async function readOffsetsFile(path: string, signal: AbortSignal): Promise<OffsetsFile> {
  const bytes = await readInput(path, fileBytesMax, signal);
  if (bytes === undefined) throw invalid(inputName(path), `an offsets file has at most ${fileBytesMax} bytes`);
  return parseOffsets(inputName(path), bytes);
}

export function parseOffsets(name: string, bytes: Uint8Array): OffsetsFile {
  const text = decodeFile(bytes);
  if (text.includes("\0")) throw invalid(name, "this is not a text file; is it compressed, or a workbook?");
  const isJson = /^\s*[[{]/.test(text);
  // Only JSON has free text to commit (metadata). A spreadsheet's CSV may have notes in any code page.
  if (isJson && tryDecodeFile(bytes) === undefined)
    throw invalid(name, "this is not a text file in UTF-8 or UTF-16; is it in Latin-1?");
  const offsets = new Map<string, SeekOffset>();
  let subscription = commentedSubscription(name, text);
  for (const entry of isJson ? jsonEntries(name, text) : lineEntries(name, text)) {
    const offset = toOffset(entry);
    if (entry[1].subscription !== undefined) subscription = toSubscription(entry[0], entry[1].subscription);
    const key = `${offset.topic}-${offset.partition}`;
    if (offsets.has(key)) throw invalid(entry[0], `${key} is listed twice`);
    if (offsets.set(key, offset).size > commitOffsetsMax)
      throw invalid(name, `an offsets file has at most ${commitOffsetsMax} entries`);
  }
  if (offsets.size === 0) throw invalid(name, "there are no offsets in it");
  return { offsets: [...offsets.values()], subscription };
}

function commentedSubscription(name: string, text: string): GroupSubscription | undefined {
  const json = new RegExp(`^${subscriptionComment}(\\{.*)`, "m").exec(text)?.[1];
  return json === undefined ? undefined : toSubscription(name, parseJson(name, json));
}

function toSubscription(where: string, value: unknown): GroupSubscription {
  const { pattern, unreadTopics } = (value ?? {}) as Record<string, unknown>;
  const isText = (each: unknown) => typeof each === "string";
  if ((pattern === undefined || isText(pattern)) && Array.isArray(unreadTopics) && unreadTopics.every(isText))
    return { pattern, unreadTopics };
  throw invalid(where, 'the subscription must have a list of "unreadTopics", and may have a "pattern"');
}

function parseJson(name: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw invalid(name, `invalid JSON: ${(error as SyntaxError).message}`);
  }
}

function* jsonEntries(name: string, text: string): Iterable<Entry> {
  const entries = parseJson(name, text);
  if (!Array.isArray(entries)) throw invalid(name, 'expected an array of { "topic", "partition", "offset" }');
  for (const [at, fields] of entries.entries()) yield [`${name}, entry ${at + 1}`, fields ?? {}];
}

function* lineEntries(name: string, text: string): Iterable<Entry> {
  let columns = columnNames;
  let lineNumber = 0;
  for (const [line] of text.matchAll(/[^\r\n]*(?:\r\n?|\n|$)/g)) {
    lineNumber += 1;
    if (/^\s*#|^sep=|^[\s,;]*$/.test(line)) continue;
    const cells = splitCells(line);
    const names = cells.map((cell) => cell.toLowerCase());
    if (columnNames.every((column) => names.includes(column))) {
      columns = names;
      continue;
    }
    const where = `${name}, line ${lineNumber}`;
    if (cells.length !== columns.length)
      throw invalid(where, `expected ${columns.length} fields, found ${cells.length} in ${quote(line.trim())}`);
    yield [where, Object.fromEntries(columnNames.map((column) => [column, cells[columns.indexOf(column)]]))];
  }
}

/**
 * Splits a line of an offsets file into cells. Topic names and numbers contain no separators or quotes, so no
 * escaping is needed.
 */
function splitCells(line: string): readonly string[] {
  const separator = /[,;|]/.exec(line)?.[0] ?? /\s+/;
  const cells = line
    .trim()
    .split(separator)
    .map((cell) => cell.trim().replace(/^"(.*)"$/, "$1"));
  return cells.slice(0, cells.findLastIndex((cell) => cell !== "") + 1);
}

function toOffset([where, { topic, partition, offset, metadata }]: Entry): SeekOffset {
  if (typeof topic !== "string" || !/^[\w.-]{1,249}$/.test(topic))
    throw invalid(where, `the topic must be a topic name, not ${quote(topic)}`);
  const text = metadata ?? "";
  if (typeof text !== "string") throw invalid(where, `the metadata must be a string, not ${quote(text)}`);
  return {
    topic,
    partition: toInteger(where, "partition", partition),
    offset: toInteger(where, "offset", offset),
    metadata: text,
  };
}

function toInteger(where: string, field: string, value: unknown): number {
  const number = typeof value === "string" && /^\d+$/.test(value) ? Number(value) : value;
  if (typeof number === "number" && Number.isSafeInteger(number) && number >= 0) return number;
  throw invalid(where, `the ${field} must be a whole number in plain digits, from 0 to 2^53 - 1, not ${quote(value)}`);
}

function quote(value: unknown): string {
  if (typeof value === "object" && value !== null) return "an object";
  return value === undefined ? "missing" : JSON.stringify(value).slice(0, 80);
}

function invalid(where: string, problem: string): CommandError {
  return new CommandError("usage", printable(`${where}: ${problem}`), { help });
}
