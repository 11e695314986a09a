// The store's key and value formats. Each value embeds its key and batch number under a checksum,
// so corrupt, stale and misplaced values are detected on read.
//
//   key                            payload
//   entry/<index, 16 digits>       byte 0 term; 8 term of the entry before; 16 content, encoded as in Raft messages
//   snapshot/<index>/<part, 6>     the part
//   state                          byte 0 version, 2; 4 vote, plus one; 8 term; 16 commit index; 24 last index;
//                                  32 snapshot index; 40 snapshot term; 48 snapshot parts; 52 zero; 56 lost index; 64 lost term;
//                                  72 configuration at the snapshot, as an entry's content. No snapshot: index 0. Nothing lost: index 0.
//
//   value: byte 0 CRC-32C of all that follows; 4 length k of the key (16 bits); 6 key; 6+k batch; 14+k payload
//
// Integers are big-endian; checksum, version, vote and number of parts have 32 bits, the others 64
// unless it says otherwise.

import { type Compression, readUint64, writeUint64 } from "@varve/model";
import { type Configuration, decodeContent, type Entry, encodeContent, type HardState, type LogEnd } from "@varve/raft";

/**
 * The value of the Raft store's `state` key, which every write batch rewrites. It says where the log ends and
 * which snapshot is current.
 */
export interface StoredState {
  readonly hardState: HardState;
  /** Index of the last entry, else of the snapshot, else 0. */
  readonly lastIndex: number;
  readonly snapshot: StoredSnapshot;
}

/**
 * What the Raft store records of its snapshot. Before the first snapshot, that is index and term 0, no parts, and
 * the bootstrap configuration.
 */
export interface StoredSnapshot extends LogEnd {
  readonly configuration: Configuration;
  readonly partCount: number;
}

/** A decoded value of the Raft store, and the number of the write batch that wrote it. */
export interface StoredValue {
  readonly batch: number;
  readonly payload: Uint8Array;
}

export const stateKey = "state";
const stateVersion = 2;
const stateByteLength = 72;
const entryHeaderByteLength = 16;

/** The store's key for a Raft entry. The index is padded to 16 digits, so that all below 2^53 sort numerically. */
export function entryKey(index: number): string {
  return `entry/${String(index).padStart(16, "0")}`;
}

export function snapshotPrefix(index: number): string {
  return `snapshot/${String(index).padStart(16, "0")}/`;
}

export function snapshotKey(index: number, part: number): string {
  return `${snapshotPrefix(index)}${String(part).padStart(6, "0")}`;
}

/** Parses a key of the Raft store. Undefined unless it is an entry or snapshot key. */
export function parseKey(
  key: string,
):
  | { readonly kind: "entry"; readonly index: number }
  | { readonly kind: "snapshot"; readonly index: number; readonly part: number }
  | undefined {
  const entry = /^entry\/([0-9]{16})$/.exec(key);
  if (entry !== null) return { kind: "entry", index: Number(entry[1]) };
  const part = /^snapshot\/([0-9]{16})\/([0-9]{6})$/.exec(key);
  return part === null ? undefined : { kind: "snapshot", index: Number(part[1]), part: Number(part[2]) };
}

export function encodeValue(
  key: string,
  batch: number,
  payload: Uint8Array,
  compression: Pick<Compression, "crc32c">,
): Uint8Array {
  const name = new TextEncoder().encode(key);
  const value = new Uint8Array(14 + name.length + payload.length);
  const view = new DataView(value.buffer);
  view.setUint16(4, name.length);
  value.set(name, 6);
  writeUint64(value, 6 + name.length, batch);
  value.set(payload, 14 + name.length);
  view.setUint32(0, compression.crc32c(value.subarray(4)));
  return value;
}

/**
 * Verifies and decodes a stored value, whose payload is a view into `value`. Undefined on a checksum or key
 * mismatch.
 */
export function decodeValue(
  key: string,
  value: Uint8Array,
  compression: Pick<Compression, "crc32c">,
): StoredValue | undefined {
  const name = new TextEncoder().encode(key);
  if (value.length < 14 + name.length) return undefined;
  const view = new DataView(value.buffer, value.byteOffset, value.byteLength);
  if (view.getUint32(0) !== compression.crc32c(value.subarray(4))) return undefined;
  if (view.getUint16(4) !== name.length || name.some((byte, at) => value[6 + at] !== byte)) return undefined;
  return { batch: readUint64(value, 6 + name.length), payload: value.subarray(14 + name.length) };
}

/**
 * Encodes a Raft entry for the store.
 * @param termBefore the previous entry's term, which lets recovery detect a mix of two leaders' logs.
 */
export function encodeEntry({ term, content }: Entry, termBefore: number): Uint8Array {
  const encoded = encodeContent(content);
  const bytes = new Uint8Array(entryHeaderByteLength + encoded.length);
  writeUint64(bytes, 0, term);
  writeUint64(bytes, 8, termBefore);
  bytes.set(encoded, entryHeaderByteLength);
  return bytes;
}

/**
 * Decodes a stored Raft entry.
 * @returns undefined if truncated.
 * @throws {ClusterError} INVALID_REQUEST if malformed.
 */
export function decodeEntry(
  index: number,
  bytes: Uint8Array,
): { readonly entry: Entry; readonly termBefore: number } | undefined {
  if (bytes.length < entryHeaderByteLength) return undefined;
  const content = decodeContent(bytes.subarray(entryHeaderByteLength));
  return { entry: { index, term: readUint64(bytes, 0), content }, termBefore: readUint64(bytes, 8) };
}

export function encodeState({ hardState, lastIndex, snapshot }: StoredState): Uint8Array {
  const { term, vote, commitIndex, lostEnd } = hardState;
  const configuration = encodeContent({ kind: "configuration", configuration: snapshot.configuration });
  const bytes = new Uint8Array(stateByteLength + configuration.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, stateVersion);
  view.setUint32(4, vote === undefined ? 0 : vote + 1);
  writeUint64(bytes, 8, term);
  writeUint64(bytes, 16, commitIndex);
  writeUint64(bytes, 24, lastIndex);
  writeUint64(bytes, 32, snapshot.index);
  writeUint64(bytes, 40, snapshot.term);
  view.setUint32(48, snapshot.partCount);
  writeUint64(bytes, 56, lostEnd?.index ?? 0);
  writeUint64(bytes, 64, lostEnd?.term ?? 0);
  bytes.set(configuration, stateByteLength);
  return bytes;
}

/**
 * Decodes the store's `state` value.
 * @returns `unknownVersion` for another format; undefined if truncated or without a configuration.
 * @throws {ClusterError} INVALID_REQUEST if a field is malformed.
 */
export function decodeState(bytes: Uint8Array): StoredState | { readonly unknownVersion: number } | undefined {
  if (bytes.length < 4) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const found = view.getUint32(0);
  if (found !== stateVersion) return { unknownVersion: found };
  if (bytes.length < stateByteLength) return undefined;
  const content = decodeContent(bytes.subarray(stateByteLength));
  if (content.kind !== "configuration") return undefined;
  const vote = view.getUint32(4);
  const lostEnd = { index: readUint64(bytes, 56), term: readUint64(bytes, 64) };
  return {
    hardState: {
      term: readUint64(bytes, 8),
      vote: vote === 0 ? undefined : vote - 1,
      commitIndex: readUint64(bytes, 16),
      lostEnd: lostEnd.index === 0 ? undefined : lostEnd,
    },
    lastIndex: readUint64(bytes, 24),
    snapshot: {
      index: readUint64(bytes, 32),
      term: readUint64(bytes, 40),
      configuration: content.configuration,
      partCount: view.getUint32(48),
    },
  };
}
