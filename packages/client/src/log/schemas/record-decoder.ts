// Decodes the keys and values that start with the id of a registered schema.

import type { SchemaFormat } from "@varve/api";
import { ClusterError, toFailure } from "@varve/model";
import { schemaIdOf } from "@varve/record";
import { untilAborted } from "@varve/runtime";
import type { SchemaCache, SchemaCalls, SchemaLookup } from "./schema-cache.ts";

/**
 * A key or value decoded with its registered schema, or why that failed. `size` estimates the
 * length of the JSON, and so the work of decoding.
 */
export type DecodedField = { readonly schemaId: number; readonly size: number } & (
  | {
      readonly format: SchemaFormat;
      /**
       * The decoded value as JSON would have it, but with a `Uint8Array` for bytes and a bigint for
       * an integer beyond 2^53.
       */
      readonly value: unknown;
      /** Returns the value as one line of JSON, without rounding large integers. */
      readonly json: () => string;
      readonly error?: undefined;
    }
  /**
   * The key or value could not be decoded. Either its bytes do not fit the schema, perhaps because they only look
   * like they start with a schema id, or an optional schema lookup failed.
   */
  | { readonly error: string }
);

/**
 * A record's decoded key and value. Each is undefined if it was not asked for, or has no registered
 * schema id.
 */
export interface DecodedRecord {
  readonly key?: DecodedField | undefined;
  readonly value?: DecodedField | undefined;
}

/**
 * Whether to decode a key or value; undefined skips it. If a schema cannot be fetched, "required"
 * throws, and "optional" gives the field an `error`.
 */
export type DecodeNeed = "required" | "optional" | undefined;

export interface DecodeNeeds {
  readonly key?: DecodeNeed;
  readonly value?: DecodeNeed;
}

interface Fields {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

const nothing: DecodedRecord = {};

export class RecordDecoder {
  readonly #cache: SchemaCache;
  readonly #calls: SchemaCalls;
  readonly #scope: string;

  /**
   * Creates a decoder that looks up schemas through `cache`.
   * @param scope equal for the users of the cache whose calls have the same permissions.
   */
  constructor(cache: SchemaCache, calls: SchemaCalls, scope = "") {
    this.#cache = cache;
    this.#calls = calls;
    this.#scope = scope;
  }

  /**
   * Decodes a record's key and value with their registered schemas. Returns a promise only if a
   * schema must be fetched.
   * @param readMs the client's monotonic clock after the record's batch arrived.
   * @throws {ClusterError} if a required schema is denied, or unavailable after retries; the
   * signal's reason.
   */
  decode(
    record: Fields,
    needs: DecodeNeeds,
    readMs: number,
    signal?: AbortSignal,
  ): DecodedRecord | Promise<DecodedRecord> {
    const keyBytes = needs.key === undefined ? null : record.key;
    const valueBytes = needs.value === undefined ? null : record.value;
    const key = this.find(keyBytes, needs.key, readMs);
    const value = this.find(valueBytes, needs.value, readMs);
    if (key === undefined && value === undefined) return nothing;
    const finish = (lookups: readonly (SchemaLookup | undefined)[]) => ({
      key: decodeField(keyBytes!, lookups[0], needs.key),
      value: decodeField(valueBytes!, lookups[1], needs.value),
    });
    if (!(key instanceof Promise || value instanceof Promise)) return finish([key, value]);
    return untilAborted(Promise.all([key, value]), signal).then(finish);
  }

  /** Looks up the schema whose id starts `bytes`. @returns undefined for bytes without an id. */
  find(bytes: Uint8Array | null, need: DecodeNeed, readMs: number): SchemaLookup | Promise<SchemaLookup> | undefined {
    const id = schemaIdOf(bytes);
    if (id === undefined) return undefined;
    return this.#cache.find(id, { scope: this.#scope, calls: this.#calls, readMs, isRequired: need === "required" });
  }
}

function decodeField(bytes: Uint8Array, lookup: SchemaLookup | undefined, need: DecodeNeed): DecodedField | undefined {
  if (lookup === undefined || lookup.kind === "absent") return undefined;
  const schemaId = schemaIdOf(bytes)!;
  if (lookup.kind === "found") {
    const result = lookup.serde.decode(bytes);
    return result.error === undefined ? { schemaId, format: lookup.format, ...result } : { schemaId, ...result };
  }
  const { code, message } = toFailure(lookup.error);
  const error = `schema ${schemaId} could not be fetched: ${message}`;
  if (need === "required") throw new ClusterError(code, error, { cause: lookup.error });
  return { schemaId, size: error.length, error };
}

/**
 * Formats a record's decoded key and value with their schema ids as JSON, as in
 * `{"valueSchemaId":7,"value":{"total":5}}`. This is the `decoded` field of a record's JSON output.
 * @param isQuoted writes `key` and `value` as strings that hold JSON, so that `JSON.parse` cannot round their
 * numbers.
 * @returns undefined if neither field has a registered id.
 */
export function decodedJson(decoded: DecodedRecord, isQuoted = false): string | undefined {
  const members = (["key", "value"] as const).flatMap((name) => {
    const field = decoded[name];
    if (field === undefined) return [];
    const content =
      field.error === undefined
        ? `"${name}":${isQuoted ? JSON.stringify(field.json()) : field.json()}`
        : `"${name}Error":${JSON.stringify(field.error)}`;
    return `"${name}SchemaId":${field.schemaId},${content}`;
  });
  return members.length === 0 ? undefined : `{${members.join(",")}}`;
}

export function decodedSize({ key, value }: DecodedRecord): number {
  return (key?.size ?? 0) + (value?.size ?? 0);
}
