// Pulsar's frames. All sizes are big-endian, and the checksum covers what follows it.
//
//  size, 4 | command size, 4 | command | [0e 01 | CRC-32C, 4 | metadata size, 4 | metadata | payload]

import { FrameError } from "@varve/listener";
import { type Compression, readInt32 } from "@varve/model";
import { crc32c } from "@varve/record";
import { pulsarHeadBytesMax } from "../limits.ts";
import { type Command, type CommandName, commandTable, type Envelope, envelope } from "./commands.ts";
import { type EntryMetadata, entryMetadata } from "./metadata.ts";
import { decode, type MessageType, Writer } from "./protobuf.ts";

export interface Frame {
  readonly command: Envelope;
  /** The bytes of the frame that follow its command. */
  readonly rest: Uint8Array;
}

/** What one SEND or MESSAGE frame carries: one message, one chunk, or a batch. */
export interface Entry {
  readonly metadata: EntryMetadata;
  readonly payload: Uint8Array;
}

/** A message, chunk or batch to send. Its payload may come in parts, which saves joining them. */
export interface OutgoingEntry {
  readonly metadata: EntryMetadata;
  readonly payload: Uint8Array | Uint8Array[];
}

const checksumMagic = 0x0e01;
const commandWriter = new Writer(16_384);

/** The size of the frame at `at`, or 4 if that is not known yet. */
export function frameBytesOf(bytes: Uint8Array, at: number): number {
  return bytes.length - at < 4 ? 4 : 4 + (readInt32(bytes, at) >>> 0);
}

/**
 * Splits a frame into its decoded command and the rest.
 * @throws {FrameError}
 */
export function decodeFrame(frame: Uint8Array): Frame {
  const end = endOfSized(frame, 4, "command");
  return { command: decode(envelope, frame, 8, end), rest: frame.subarray(end) };
}

/**
 * Decodes the metadata and payload of a SEND.
 * @returns undefined if the checksum does not match.
 * @throws {FrameError}
 */
export function decodeEntry(rest: Uint8Array, compression: Compression): Entry | undefined {
  const hasChecksum = rest.length >= 6 && ((rest[0]! << 8) | rest[1]!) === checksumMagic;
  if (hasChecksum && readInt32(rest, 2) >>> 0 !== crc32c(rest, 6, rest.length, compression)) return undefined;
  const at = hasChecksum ? 6 : 0;
  const end = endOfSized(rest, at, "metadata");
  return { metadata: decode(entryMetadata, rest, at + 4, end), payload: rest.subarray(end) };
}

/**
 * Returns the end of a structure that is preceded by its size, which is at index `at`.
 * @throws {FrameError}
 */
export function endOfSized(bytes: Uint8Array, at: number, what: string): number {
  const size = bytes.length - at < 4 ? -1 : readInt32(bytes, at);
  if (size < 0 || size > bytes.length - at - 4) throw new FrameError(`the ${what} is truncated`);
  if (size > pulsarHeadBytesMax)
    throw new FrameError(`the ${what} has ${size} bytes; the limit is ${pulsarHeadBytesMax}`, "too-large");
  return at + 4 + size;
}

export function encodeCommand<Name extends CommandName>(name: Name, command: Command<Name>): Uint8Array {
  const start = commandWriter.skip(4);
  commandWriter.sized(envelope as MessageType<object>, { type: commandTable[name][0], [name]: command });
  commandWriter.setUint(start, 4, commandWriter.length - 4);
  return commandWriter.take();
}

/** Appends a frame with a payload. */
export function writeEntry(writer: Writer, command: Envelope, entry: OutgoingEntry, compression: Compression): void {
  const start = writer.skip(4);
  writer.sized(envelope, command);
  const magic = writer.skip(6);
  writer.sized(entryMetadata, entry.metadata);
  if (Array.isArray(entry.payload)) for (const part of entry.payload) writer.raw(part);
  else writer.raw(entry.payload);
  writer.setUint(start, 4, writer.length - start - 4);
  writer.setUint(magic, 2, checksumMagic);
  const checksum = crc32c(writer.bytes, writer.indexOf(magic + 6), writer.indexOf(writer.length), compression);
  writer.setUint(magic + 2, 4, checksum);
}
