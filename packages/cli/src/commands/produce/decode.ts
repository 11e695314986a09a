// Turns a file as it was saved into a stream of UTF-8: decompresses it and converts its encoding.

import { Buffer } from "node:buffer";
import { pipeline } from "node:stream";
import { TextDecoder } from "node:util";
import { createGunzip } from "node:zlib";
import { encodingOf } from "@varve/model";
import { foreignFormatOf } from "../../parsing/encodings.ts";
import { InputError } from "./input-record.ts";

type Chunks = AsyncIterable<Buffer>;

const lineFeed = 10;
const carriageReturn = 13;
const headBytesMax = 65_536;

/**
 * Converts input to UTF-8, decompressing gzip first.
 * @param encoding applies to input without a byte order mark.
 * @throws {InputError}
 */
export async function* decode(input: Chunks, encoding: string | undefined): Chunks {
  let [head, chunks] = await peek(input);
  if (head[0] === 0x1f && head[1] === 0x8b) [head, chunks] = await peek(gunzip(chunks));
  const foreign = foreignFormatOf(head);
  if (foreign !== undefined && !(encoding !== undefined && foreign.includes("UTF-16")))
    throw new InputError(undefined, `the input is ${foreign} (-i exact stores any bytes unchanged)`);
  const hasMark = bomLength(head) > 0 || encodingOf(head) !== "utf-8";
  const actual = hasMark || encoding === undefined ? encodingOf(head) : encoding;
  if (actual !== "utf-8") [head, chunks] = await peek(transcode(chunks, actual));
  // Spreadsheets on the Mac can still save lines that end in CR alone.
  const start = head.subarray(0, headBytesMax);
  const endsLinesInCr = !start.includes(lineFeed) && start.subarray(0, -1).includes(carriageReturn);
  let skip = bomLength(head);
  for await (const chunk of endsLinesInCr ? withLineFeeds(chunks) : chunks) {
    yield chunk.subarray(skip);
    skip = 0;
  }
}

/** The length of the UTF-8 byte order mark at the start of `bytes`, or 0. */
export function bomLength(bytes: Uint8Array): number {
  return bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0;
}

export async function* skipLines(chunks: Chunks, count: number): Chunks {
  let left = count;
  for await (const chunk of chunks) {
    let start = 0;
    for (; left > 0; left -= 1) {
      start = chunk.indexOf(lineFeed, start) + 1;
      if (start === 0) break;
    }
    if (left === 0) yield chunk.subarray(start);
  }
}

/**
 * Reads ahead until `isEnough`, by default one line, so that a live pipe is not held up.
 * @returns those bytes, and the whole stream with them as its first chunk.
 */
export async function peek(
  chunks: Chunks,
  isEnough = (head: Buffer): boolean => head.includes(lineFeed),
): Promise<[Buffer, Chunks]> {
  const iterator = chunks[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < headBytesMax && !isEnough(head)) {
    const { done, value } = await iterator.next();
    if (done) break;
    head = Buffer.concat([head, value]);
  }
  async function* whole(): Chunks {
    yield head;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  return [head, whole()];
}

async function* gunzip(chunks: Chunks): Chunks {
  try {
    // Iterating the last stream throws the pipeline's error.
    yield* pipeline(chunks, createGunzip({ chunkSize: headBytesMax }), () => {});
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw String(code).startsWith("Z_")
      ? new InputError(undefined, `the gzip data is truncated or corrupt: ${message}`)
      : error;
  }
}

/** @throws {RangeError} if no encoding has that label. */
export function decoderOf(label: string): TextDecoder {
  return new TextDecoder(label, { fatal: true });
}

async function* transcode(chunks: Chunks, encoding: string): Chunks {
  const decoder = decoderOf(encoding);
  try {
    for await (const chunk of chunks) yield Buffer.from(decoder.decode(chunk, { stream: true }));
    yield Buffer.from(decoder.decode());
  } catch (error) {
    const isInvalid = (error as NodeJS.ErrnoException).code === "ERR_ENCODING_INVALID_ENCODED_DATA";
    throw isInvalid ? new InputError(undefined, `the input is not valid ${encoding}`) : error;
  }
}

async function* withLineFeeds(chunks: Chunks): Chunks {
  let isAfterCr = false;
  for await (const chunk of chunks) {
    const text = chunk.toString("latin1", isAfterCr && chunk[0] === lineFeed ? 1 : 0);
    isAfterCr = chunk.at(-1) === carriageReturn;
    yield Buffer.from(text.replaceAll(/\r\n?/g, "\n"), "latin1");
  }
}
