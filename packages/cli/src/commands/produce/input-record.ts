// What every input format yields, and how it fails.

import type { Buffer } from "node:buffer";
import type { EnvelopeJob } from "@varve/record";
import { CommandError } from "../../failures/failure.ts";

export type Field = string | Uint8Array | null;
export type Headers = readonly (readonly [name: string, value: Field])[];

export interface InputRecord {
  /** The line on which the record starts, from 1. */
  readonly line: number;
  readonly inputBytes: number;
  /** The record's key. If undefined, --key applies. */
  readonly key: Field | undefined;
  readonly value: Field;
  /** The CSV row whose JSON object is the value. All rows share one `header`. */
  readonly row?: { readonly header: readonly string[]; readonly cells: readonly string[] } | undefined;
  readonly headers?: Headers | undefined;
  readonly timestamp?: number | undefined;
  readonly partition?: number | undefined;
  /** The job's delay. If undefined, --delay applies. */
  readonly delayMs?: number | undefined;
  /** The record's own job options. For each that is undefined, the command's flag applies. */
  readonly job?: EnvelopeJob | undefined;
}

/**
 * The parsed input of `varve produce`: one lazy iterable of records per chunk, which avoids a promise per record.
 * Exhaust each before the next.
 */
export type InputRecords = AsyncIterable<Iterable<InputRecord>>;

export interface Source {
  readonly chunks: AsyncIterable<Buffer>;
  /** The number of the first line in `chunks`. */
  readonly firstLine: number;
  readonly recordBytesMax: number;
}

export class InputError extends CommandError {
  /** The number of the invalid input line. Undefined if the input as a whole is unreadable. */
  readonly line: number | undefined;

  constructor(line: number | undefined, message: string) {
    super("failed", message);
    this.line = line;
  }
}

/**
 * Builds the error for an input line that exceeds --line-bytes-max.
 * @param hint another likely cause.
 */
export function tooLong(line: number, bytesMax: number, hint = ""): InputError {
  return new InputError(line, `line ${line} is longer than ${bytesMax} bytes; --line-bytes-max allows more${hint}`);
}

export function notUtf8(line: number): InputError {
  return new InputError(line, "invalid UTF-8; name the encoding, as in --encoding windows-1252");
}
