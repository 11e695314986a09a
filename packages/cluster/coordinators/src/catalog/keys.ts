// Maps keys to shards, and checks the requests that need no state to be rejected.

import {
  type CatalogChange,
  type CatalogQuery,
  type CatalogTable,
  catalogKeySeparator,
  catalogLimits,
} from "@varve/api";
import { ClusterError } from "@varve/model";
import { partitionForId } from "../shard/index.ts";
import { tableBytesMax, tableEntriesMax } from "./limits.ts";

const { changesPerWriteMax, keyBytesMax, pageEntriesMax, writeBytesMax } = catalogLimits;

export function catalogShardOf(table: CatalogTable, key: string, shardCount: number): number {
  return partitionForId(shardKeyOf(table, key), shardCount);
}

/** Returns the catalog partitions (shards) that can hold a key with this prefix. */
export function catalogShardsOf(table: CatalogTable, prefix: string, shardCount: number): number[] {
  if (table.shardBy === "table" || prefix.includes(catalogKeySeparator))
    return [catalogShardOf(table, prefix, shardCount)];
  return Array.from({ length: shardCount }, (_, shard) => shard);
}

function shardKeyOf({ name, shardBy }: CatalogTable, key: string): string {
  return shardBy === "table" ? name : key.split(catalogKeySeparator, 1)[0]!;
}

export function entryBytes({ key, value }: { readonly key: string; readonly value?: Uint8Array | undefined }): number {
  return utf8Length(key) + (value?.length ?? 0);
}

function utf8Length(text: string): number {
  let length = text.length;
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    // Each half of a surrogate pair counts as two bytes.
    if (unit >= 0x80) length += unit < 0x800 || (unit >= 0xd800 && unit < 0xe000) ? 1 : 2;
  }
  return length;
}

/**
 * Validates a catalog query, and returns it with its defaults.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function checkCatalogQuery(
  tableName: string,
  { prefix = "", after = "", limit = pageEntriesMax }: CatalogQuery,
): { prefix: string; after: string; limit: number } {
  checkName(tableName);
  checkKey(tableName, prefix);
  checkKey(tableName, after);
  checkInteger(tableName, "limit", limit, 1, pageEntriesMax);
  return { prefix, after, limit };
}

/**
 * Validates a catalog write. Its keys must have the same part that selects the catalog partition, and not merely
 * hash to the same partition, so that no write works by chance.
 * @returns the bytes of keys and values.
 * @throws {ClusterError} INVALID_REQUEST, MESSAGE_TOO_LARGE
 */
export function checkCatalogWrite(table: CatalogTable, changes: readonly CatalogChange[]): number {
  const { name } = table;
  checkName(name);
  checkInteger(name, "entriesMax", table.entriesMax, 1, tableEntriesMax);
  checkInteger(name, "bytesMax", table.bytesMax, 1, tableBytesMax);
  checkInteger(name, "the number of changes", changes.length, 1, changesPerWriteMax);
  const shardKey = shardKeyOf(table, changes[0]!.key);
  const keys = new Set<string>();
  let bytes = 0;
  for (const change of changes) {
    const { key } = change;
    checkKey(name, key);
    if (key === "") throw invalid(name, "a key is empty");
    if (keys.has(key)) throw invalid(name, `a write has the key ${JSON.stringify(key)} twice`);
    if (shardKeyOf(table, key) !== shardKey)
      throw invalid(name, `the keys of a write must be equal up to their first NUL, but ${JSON.stringify(key)} is not`);
    keys.add(key);
    checkInteger(name, "ifVersion", change.ifVersion ?? 0, 0);
    if (change.kind === "put") checkInteger(name, "expiresAtMs", change.expiresAtMs ?? 0, 0);
    bytes += entryBytes(change);
  }
  if (bytes > writeBytesMax)
    throw new ClusterError("MESSAGE_TOO_LARGE", `${name}: a write has ${bytes} bytes; the limit is ${writeBytesMax}`);
  return bytes;
}

function checkName(name: string): void {
  if (!/^[a-z0-9.-]{1,64}$/.test(name))
    throw new ClusterError("INVALID_REQUEST", "a catalog table's name has 1 to 64 of a-z, 0-9, '.' and '-'");
}

function checkKey(tableName: string, key: string): void {
  if (key.length > keyBytesMax || utf8Length(key) > keyBytesMax)
    throw invalid(tableName, `a key has more than ${keyBytesMax} bytes`);
  // UTF-8 would store another key.
  if (!key.isWellFormed()) throw invalid(tableName, "a key has an unpaired surrogate");
}

function checkInteger(tableName: string, what: string, value: number, min: number, max = Number.MAX_SAFE_INTEGER) {
  if (!Number.isInteger(value) || value < min || value > max)
    throw invalid(tableName, `${what} must be an integer from ${min} to ${max}, but is ${value}`);
}

function invalid(tableName: string, problem: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", `${tableName}: ${problem}`);
}
