// A catalog table of JSON values that expire, spread over the catalog's shards by a hash of their keys.

import type { CatalogApi, CatalogEntry, CatalogTable } from "@varve/api";
import { ClusterError, encodeJson, encodeUtf8, exactTextOf, failureOf, toBase64 } from "@varve/model";
import { sqsDeduplicationIdsMax, sqsOptionalWriteMsMax } from "../limits.ts";
import type { SqsPorts } from "../ports.ts";

export interface Expiring<Value> {
  readonly key: string;
  readonly value: Value;
  readonly expiresAtMs: number;
  /** The version of the stored entry that a write replaces; 0 if there must be none. */
  readonly version: number;
}

const keyBytes = 18;

export class ExpiringTable<Value> {
  readonly #catalog: CatalogApi;
  readonly #ports: SqsPorts;
  readonly #table: CatalogTable;

  constructor(catalog: CatalogApi, ports: SqsPorts, name: string) {
    this.#catalog = catalog;
    this.#ports = ports;
    this.#table = { name, shardBy: "key", entriesMax: sqsDeduplicationIdsMax, bytesMax: 67_108_864 };
  }

  /**
   * Joins parts into a key of this table.
   * @param parts contain no space.
   */
  keyOf(...parts: readonly string[]): string {
    return toBase64(this.#ports.hashing.hash("sha256", encodeUtf8(parts.join(" "))).subarray(0, keyBytes));
  }

  /** Whether an entry is unexpired. The key-value store deletes an entry only a little after it has expired. */
  isLive({ expiresAtMs }: Expiring<Value>): boolean {
    return this.#ports.clock.wallMs() < expiresAtMs;
  }

  async get(key: string, signal: AbortSignal): Promise<Expiring<Value> | undefined> {
    const entry = await this.#catalog.get(this.#table, key, signal);
    return entry && decode(entry);
  }

  /**
   * Writes an entry.
   * @returns the entry as it is stored now: this one, or after a conflict the other, if there is one.
   */
  async put(entry: Expiring<Value>, signal: AbortSignal): Promise<Expiring<Value> | undefined> {
    const { key, expiresAtMs, version: ifVersion } = entry;
    const change = { kind: "put", key, value: encodeJson(entry.value), expiresAtMs, ifVersion } as const;
    const result = await this.#catalog.write(this.#table, [change], signal);
    if (result.kind === "written") return { ...entry, version: result.version };
    return result.current && decode(result.current);
  }

  /** Writes an entry whose loss is harmless. It gives up soon, and ignores a failure. */
  async tryPut(entry: Expiring<Value>): Promise<void> {
    const deadline = new AbortController();
    const giveUp = () => deadline.abort(new ClusterError("REQUEST_TIMED_OUT", "the catalog is slow"));
    const timer = this.#ports.clock.setTimer(sqsOptionalWriteMsMax, giveUp);
    await this.put(entry, deadline.signal).catch(failureOf);
    timer.cancel();
  }
}

function decode<Value>({ key, value, expiresAtMs = 0, version }: CatalogEntry): Expiring<Value> {
  return { key, value: JSON.parse(exactTextOf(value) ?? "") as Value, expiresAtMs, version };
}
