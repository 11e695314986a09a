// Looks up stored credentials without revealing which users exist.

import {
  type AccessKey,
  type ClusterError,
  encodeUtf8,
  type ScramCredential,
  type ScramMechanism,
  scramIterationsMax,
  scramKeyBytes,
  scramMechanisms,
  toBase64,
  type User,
} from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { loginFailure } from "./encoding.ts";
import type { Identity } from "./exchange.ts";
import { saltBytes } from "./scram-keys.ts";

export interface StoredCredential extends ScramCredential {
  /** The id of the credential's user. Undefined for an unknown user's decoy, which no password matches. */
  readonly userId: string | undefined;
}

const versionBytes = 12;

export function wrongPassword(): ClusterError {
  return loginFailure("wrong user name or password");
}

export class UserDirectory {
  users: Pick<ReadonlyMap<string, User>, "get"> = new Map();
  /**
   * The secret from which the salts of unknown users are derived, since they must not differ between brokers or
   * restarts.
   */
  clusterSecret = "";
  readonly #hashing: Hashing;
  /** The results of `passwordVersion`, cached since sessions are reviewed often. */
  readonly #versions = new WeakMap<ScramCredential, string>();
  /** User names, by access key id. */
  readonly #keyOwners = new Map<string, string>();

  constructor(hashing: Hashing) {
    this.#hashing = hashing;
  }

  /**
   * Replaces the stored users.
   * @param changed the names of the users that were added, changed or removed.
   */
  update(users: UserDirectory["users"], changed: readonly string[]): void {
    for (const name of changed) for (const { id } of this.users.get(name)?.accessKeys ?? []) this.#keyOwners.delete(id);
    for (const name of changed) for (const { id } of users.get(name)?.accessKeys ?? []) this.#keyOwners.set(id, name);
    this.users = users;
  }

  accessKey(id: string): { readonly user: User; readonly key: AccessKey } | undefined {
    const user = this.users.get(this.#keyOwners.get(id) ?? "");
    const key = user?.accessKeys?.find((each) => each.id === id);
    return user && key && { user, key };
  }

  /**
   * Returns a user's stored credential. An unknown user gets a decoy with a stable salt, so that the login fails
   * where a wrong password would.
   * @param mechanism undefined for any of the user's credentials.
   */
  credential(name: string, mechanism: ScramMechanism | undefined): StoredCredential {
    const stored = this.#find(name, mechanism);
    if (stored === undefined) return this.#decoy(name, mechanism ?? "SCRAM-SHA-256");
    return { ...stored, userId: this.users.get(name)!.userId };
  }

  /**
   * Identifies the credential that `credential` returns; empty for a decoy. It is a keyed hash, so a
   * session token that carries it does not help to guess the password.
   */
  passwordVersion(name: string, mechanism: ScramMechanism | undefined): string {
    const stored = this.#find(name, mechanism);
    if (stored === undefined) return "";
    const version =
      this.#versions.get(stored) ??
      toBase64(
        this.#hashing.hmac("sha256", encodeUtf8(this.clusterSecret), stored.storedKey).subarray(0, versionBytes),
      );
    this.#versions.set(stored, version);
    return version;
  }

  /** Whether the stored user of a login has since been removed, even if its name is in use again. */
  isRemoved({ user, userId }: Identity): boolean {
    return userId !== undefined && this.users.get(user)?.userId !== userId;
  }

  /** Whether the credential that a login was checked against still exists. True for a login without a password. */
  isCurrent(identity: Identity): boolean {
    const { user, mechanism, passwordVersion, accessKeyId } = identity;
    if (this.isRemoved(identity)) return false;
    if (accessKeyId !== undefined) return this.accessKey(accessKeyId)?.user.name === user;
    const scram = scramMechanisms.find((known) => known === mechanism);
    return passwordVersion === undefined || passwordVersion === this.passwordVersion(user, scram);
  }

  /**
   * Returns a check that the credential of a login still exists, as `isCurrent` does. The check keeps no
   * connection in memory, so a cookie or ticket can hold it.
   */
  watch(identity: Identity): () => boolean {
    return () => this.isCurrent(identity);
  }

  #find(name: string, mechanism: ScramMechanism | undefined): ScramCredential | undefined {
    return this.users.get(name)?.credentials.find((stored) => stored.mechanism === (mechanism ?? stored.mechanism));
  }

  #decoy(name: string, mechanism: ScramMechanism): StoredCredential {
    const salt = this.#hashing
      .hmac("sha256", encodeUtf8(this.clusterSecret), encodeUtf8(`${mechanism} ${name}`))
      .slice(0, saltBytes);
    const key = new Uint8Array(scramKeyBytes(mechanism));
    return { mechanism, salt, iterations: scramIterationsMax, storedKey: key, serverKey: key, userId: undefined };
  }
}
