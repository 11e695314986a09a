// A claim is a node's exclusive ownership of one session. Every write is a compare-and-set, so a node that has
// lost the session changes nothing.

import type { CatalogChange, CatalogEntry, CatalogOwner, CatalogUpdate, CatalogWriteResult } from "@varve/api";
import { ClusterError } from "@varve/model";
import { encodeSession, expiresAtMs, type StoredSession } from "./stored-session.ts";

export interface ClaimHolder {
  /**
   * Asks the user of a session to give it up soon.
   * @param cause "takeover" if another connection wants the session; "lost" if this node's ownership of it has
   * already ended.
   */
  evict(cause: "takeover" | "lost"): void;
}

export interface ClaimHost {
  write(change: CatalogChange): Promise<CatalogWriteResult>;
  released(claim: SessionClaim): void;
}

export function isSameOwner(one: CatalogOwner | undefined, other: CatalogOwner | undefined): boolean {
  return one?.nodeId === other?.nodeId && one?.epoch === other?.epoch;
}

/** Builds the key-value change that stores a session as disconnected, or deletes one that has ended. */
export function offlineChange(key: string, session: StoredSession | undefined, ifVersion: number): CatalogChange {
  if (session === undefined) return { kind: "delete", key, ifVersion };
  // The catalog must not delete a will that no node has published.
  const expiry = session.will === undefined ? Math.ceil(expiresAtMs(session)) : undefined;
  return { kind: "put", key, value: encodeSession(session), ifVersion, expiresAtMs: expiry };
}

export class SessionClaim {
  readonly key: string;
  readonly holder: ClaimHolder;
  /** The identity under which this node owns the stored session. Undefined until a write has acquired the session. */
  owner: CatalogOwner | undefined;
  /**
   * Called for each change of the stored session. Set only while this node waits for another node to give the
   * session up.
   */
  wake: (() => void) | undefined;
  /** The size of the session at its last write. */
  storedBytes = 0;
  readonly #host: ClaimHost;
  #version = 0;
  #released: PromiseWithResolvers<void> | undefined;

  constructor(host: ClaimHost, key: string, holder: ClaimHolder) {
    this.#host = host;
    this.key = key;
    this.holder = holder;
  }

  /**
   * Makes this node the owner of the stored session, and stores `session`, if the stored version is still
   * `ifVersion`.
   * @throws as `CatalogApi.write`
   */
  async take(owner: CatalogOwner, ifVersion: number, session: StoredSession): Promise<CatalogWriteResult> {
    const result = await this.#host.write(this.#ownedChange(owner, session, ifVersion));
    if (result.kind === "written") {
      this.owner = owner;
      this.#version = result.version;
    }
    return result;
  }

  /**
   * Stores the connected session. Only one call may run at a time.
   * @throws {ClusterError} STALE_BROKER_EPOCH if this node no longer owns the session; as `CatalogApi.write`
   */
  save(session: StoredSession): Promise<void> {
    return this.#write((version) => this.#ownedChange(this.owner!, session, version));
  }

  /**
   * Stores the session as disconnected. This must be the last write before `release`.
   * @param session undefined deletes it.
   * @throws as `save`
   */
  saveOffline(session: StoredSession | undefined): Promise<void> {
    return this.#write((version) => offlineChange(this.key, session, version));
  }

  /**
   * Gives up the exclusive use of the session, so that another connection can have it. Call it once, when no write
   * is in flight.
   */
  release(): void {
    this.#host.released(this);
    this.#released?.resolve();
  }

  whenReleased(): Promise<void> {
    this.#released ??= Promise.withResolvers();
    return this.#released.promise;
  }

  /** Asks the session's current user on this node to give it up, and resolves once it has. */
  evict(): Promise<void> {
    const released = this.whenReleased();
    this.holder.evict("takeover");
    return released;
  }

  observe({ version, entry }: CatalogUpdate): void {
    this.wake?.();
    if (this.owner !== undefined && version > this.#version && !this.#owns(entry)) this.holder.evict("lost");
  }

  #owns(entry: CatalogEntry | undefined): entry is CatalogEntry {
    return isSameOwner(entry?.owner, this.owner);
  }

  #ownedChange({ nodeId, epoch }: CatalogOwner, session: StoredSession, ifVersion: number): CatalogChange {
    const onFenced = session.expiryMs > 0 || session.will !== undefined ? "release" : "delete";
    const value = encodeSession(session);
    this.storedBytes = value.length;
    return { kind: "put", key: this.key, value, ifVersion, owner: { nodeId, epoch, onFenced } };
  }

  async #write(changeOf: (version: number) => CatalogChange): Promise<void> {
    for (;;) {
      const result = await this.#host.write(changeOf(this.#version));
      if (result.kind === "written") {
        this.#version = result.version;
        return;
      }
      if (!this.#owns(result.current))
        throw new ClusterError("STALE_BROKER_EPOCH", "this node no longer has the session");
      // An earlier write with an unknown outcome has taken effect.
      this.#version = result.current.version;
    }
  }
}
