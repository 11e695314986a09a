// Checks plain passwords against the stored SCRAM keys.

import { ClusterError } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { waitingPasswordsMax } from "../limits.ts";
import type { Attempt, Identity, Verified } from "./exchange.ts";
import { credentialOfSaltedPassword, saltPassword } from "./scram-keys.ts";
import { type UserDirectory, wrongPassword } from "./user-directory.ts";

/** Hashes one password at a time, because fsync needs the same thread pool. */
export class PasswordChecker {
  readonly #hashing: Hashing;
  readonly #directory: UserDirectory;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  constructor(hashing: Hashing, directory: UserDirectory) {
    this.#hashing = hashing;
    this.#directory = directory;
  }

  /** @throws {ClusterError} SASL_AUTHENTICATION_FAILED, THROTTLING_QUOTA_EXCEEDED */
  async check(attempt: Attempt, user: string, password: string): Promise<Verified> {
    attempt.user = user;
    if (this.#waiting >= waitingPasswordsMax)
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", "the broker has too many logins to check");
    this.#waiting += 1;
    // The throttle is consulted at the front of the queue, so that parallel guesses cannot outrun it.
    const checked = this.#last.then(() => attempt.throttled(user, () => this.#verify(user, password)));
    this.#last = checked.catch(() => {});
    try {
      return await checked;
    } finally {
      this.#waiting -= 1;
    }
  }

  async #verify(user: string, password: string): Promise<Verified> {
    const hashing = this.#hashing;
    const stored = this.#directory.credential(user, undefined);
    const passwordVersion = this.#directory.passwordVersion(user, undefined);
    const { storedKey } = credentialOfSaltedPassword(hashing, stored, await saltPassword(hashing, stored, password));
    if (!hashing.equal(storedKey, stored.storedKey) || stored.userId === undefined) throw wrongPassword();
    const identity: Identity = { user, mechanism: "PLAIN", userId: stored.userId, passwordVersion };
    const isCurrent = this.#directory.watch(identity);
    // The password may have changed while it was being hashed.
    return isCurrent() ? { identity, isCurrent } : this.#verify(user, password);
  }
}
