// Looks up stored credentials without revealing which users exist.

import {
  type ClusterError,
  type ScramCredential,
  type ScramMechanism,
  scramIterationsMax,
  scramKeyBytes,
  type User,
} from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { loginFailure, toBase64, toUtf8 } from "./encoding.ts";
import { saltBytes } from "./scram-keys.ts";

export interface StoredCredential extends ScramCredential {
  /** Undefined for a decoy, which no password matches. */
  readonly userId: string | undefined;
}

export function wrongPassword(): ClusterError {
  return loginFailure("wrong user name or password");
}

export class UserDirectory {
  users: Pick<ReadonlyMap<string, User>, "get"> = new Map();
  /** Keys the salts of unknown users, which must not differ between brokers or restarts. */
  clusterSecret = "";
  readonly #hashing: Hashing;

  constructor(hashing: Hashing) {
    this.#hashing = hashing;
  }

  /**
   * An unknown user gets a decoy with a stable salt, so that the login fails where a wrong password would.
   * @param mechanism undefined for any of the user's credentials.
   */
  credential(name: string, mechanism: ScramMechanism | undefined): StoredCredential {
    const user = this.users.get(name);
    const stored = user?.credentials.find((credential) => credential.mechanism === (mechanism ?? credential.mechanism));
    return stored === undefined ? this.#decoy(name, mechanism ?? "SCRAM-SHA-256") : { ...stored, userId: user!.userId };
  }

  /** Whether `credential(name, undefined)` still returns `stored`. False for a decoy. */
  isCurrent(name: string, stored: StoredCredential): boolean {
    const { userId, storedKey } = this.credential(name, undefined);
    return userId !== undefined && userId === stored.userId && this.#hashing.equal(storedKey, stored.storedKey);
  }

  /** The salt, which is public, and which clients draw again for each password. */
  passwordVersion(name: string): string {
    return toBase64(this.credential(name, undefined).salt);
  }

  /** @returns a check that the password is the present one, and that this is the one of `version`. */
  watch(name: string, version: string | undefined): () => boolean {
    const stored = this.credential(name, undefined);
    const wasCurrent = version === undefined || version === toBase64(stored.salt);
    return () => wasCurrent && this.isCurrent(name, stored);
  }

  #decoy(name: string, mechanism: ScramMechanism): StoredCredential {
    const salt = this.#hashing
      .hmac("sha256", toUtf8(this.clusterSecret), toUtf8(`${mechanism} ${name}`))
      .slice(0, saltBytes);
    const key = new Uint8Array(scramKeyBytes(mechanism));
    return { mechanism, salt, iterations: scramIterationsMax, storedKey: key, serverKey: key, userId: undefined };
  }
}
