// A node's copy of the session table. It may lag, so it only supplies guesses for a compare-and-set.

import type { CatalogApi, CatalogEntry, CatalogTable, CatalogUpdate } from "@varve/api";
import { type GatewayPorts, type TableCopy, TableFollower } from "@varve/gateway";
import { addCount, ClusterError } from "@varve/model";
import type { LimitUse } from "@varve/runtime";
import { sessionOverheadBytes, sessionReserveShare } from "../limits.ts";
import { sessionTable, userOfKey } from "./stored-session.ts";

const retryMs = 500;

export class SessionMirror {
  readonly #entries = new Map<string, CatalogEntry>();
  readonly #bytesByUser = new Map<string, number>();
  /**
   * The bytes by which this node's pending writes grow each session, by key. They count against the limits until
   * this node's copy of the sessions shows the write.
   */
  readonly #reserved = new Map<string, number>();
  readonly #bytesMax: number;
  #bytes = 0;
  #follower: TableFollower | undefined;

  /**
   * Creates this node's copy of the stored sessions.
   * @param bytesMax the limit on the size of all stored sessions, from `mqtt.sessions.bytes`.
   */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * The definition of the sessions' table in the cluster's key-value store, which each write must declare. Its
   * limits let all sessions fit into one partition.
   */
  get table(): CatalogTable {
    const bytes = Math.ceil(this.#bytesMax * (1 + sessionReserveShare));
    const entriesMax = Math.max(sessionTable.entriesMax, Math.ceil(bytes / sessionOverheadBytes));
    return { ...sessionTable, entriesMax, bytesMax: Math.max(sessionTable.bytesMax, bytes) };
  }

  get size(): number {
    return this.#entries.size;
  }

  /**
   * Whether this node's copy of the sessions is up to date. After a start it may lack sessions that have long been
   * stored.
   */
  get isCurrent(): boolean {
    return this.#follower?.isCurrent ?? false;
  }

  get(key: string): CatalogEntry | undefined {
    return this.#entries.get(key);
  }

  entries(): Iterable<CatalogEntry> {
    return this.#entries.values();
  }

  limitUse(): LimitUse {
    const holders = () => Array.from(this.#bytesByUser, ([user, amount]) => ({ name: `user ${user}`, amount }));
    return { place: "the cluster", used: this.#bytes, max: this.#bytesMax, holders };
  }

  /**
   * Whether the session table is at most half full, so that optional state may be stored. The rest is left for
   * sessions and their messages in flight.
   */
  get isHalfEmpty(): boolean {
    return this.#bytes < this.#bytesMax / 2;
  }

  /**
   * Whether a user may store this many more bytes of sessions. Any user may fill the table up to
   * `mqtt.sessions.bytes`. Beyond that lies a reserve, from which a user gets more only while its own total would
   * not exceed what is still free.
   */
  hasCapacity(user: string, bytes: number): boolean {
    if (bytes <= 0 || this.#bytes + bytes <= this.#bytesMax) return true;
    return (this.#bytesByUser.get(user) ?? 0) + bytes <= this.#bytesMax * (1 + sessionReserveShare) - this.#bytes;
  }

  /** Returns an error if the user may not store this many more bytes of sessions. */
  checkGrowth(user: string, bytes: number): ClusterError | undefined {
    if (this.hasCapacity(user, bytes)) return undefined;
    const held = this.#bytesByUser.get(user) ?? 0;
    const usage = `user ${user} has ${held} of the ${this.#bytes} bytes in use`;
    return new ClusterError(
      "POLICY_VIOLATION",
      `the cluster's MQTT sessions have reached their limit; ${usage}; raise mqtt.sessions.bytes`,
    );
  }

  /**
   * Counts a pending write of a session against its user's limit, until this node's copy shows it or `release` is
   * called. Slight growth always passes, so that a session at the limit can still take its messages one by one,
   * and store its end.
   * @returns the error if the user may not store that much more.
   */
  reserve(entry: Pick<CatalogEntry, "key" | "value">): ClusterError | undefined {
    const { key } = entry;
    const reserved = this.#reserved.get(key) ?? 0;
    const growth = bytesOf(entry) - bytesOf(this.#entries.get(key)) - reserved;
    const error = growth > sessionOverheadBytes ? this.checkGrowth(userOfKey(key), growth) : undefined;
    if (error !== undefined || growth <= 0) return error;
    this.#reserved.set(key, reserved + growth);
    this.#count(key, growth);
    return undefined;
  }

  release(key: string): void {
    const reserved = this.#reserved.get(key);
    if (reserved === undefined) return;
    this.#reserved.delete(key);
    this.#count(key, -reserved);
  }

  /**
   * Keeps this node's copy of the sessions current until `signal` aborts.
   * @param changed gets version 0 for a deletion whose version was missed.
   */
  follow(
    catalog: CatalogApi,
    { clock, logger }: GatewayPorts,
    changed: (update: CatalogUpdate) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const copy: TableCopy = {
      reset: () => this.#entries.keys(),
      apply: (update) => {
        this.#apply(update);
        changed(update);
      },
      synced: () => {
        // The snapshot may have skipped their entries.
        for (const key of this.#reserved.keys()) this.release(key);
      },
      interrupted: ({ message: cause }) => logger.warn("cannot follow MQTT sessions; retrying", { cause }),
    };
    this.#follower = new TableFollower({ clock, catalog, table: sessionTable, signal });
    return this.#follower.follow(copy, retryMs);
  }

  #apply({ key, entry }: CatalogUpdate): void {
    const change = bytesOf(entry) - bytesOf(this.#entries.get(key));
    // A view would keep the whole response in memory.
    if (entry === undefined) this.#entries.delete(key);
    else if (entry.value.length === entry.value.buffer.byteLength) this.#entries.set(key, entry);
    else this.#entries.set(key, { ...entry, value: new Uint8Array(entry.value) });
    this.release(key);
    this.#count(key, change);
  }

  #count(key: string, change: number): void {
    addCount(this.#bytesByUser, userOfKey(key), change);
    this.#bytes += change;
  }
}

function bytesOf(entry: Pick<CatalogEntry, "key" | "value"> | undefined): number {
  return entry === undefined ? 0 : sessionOverheadBytes + entry.key.length + entry.value.length;
}
