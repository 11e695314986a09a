// Checks plain passwords against the stored SCRAM keys.

import { ClusterError, encodeUtf8, isProtocolName, toBase64 } from "@varve/model";
import { type Clock, type Hashing, turn } from "@varve/runtime";
import { knownWrongPasswordsMax, smallLoginBytesMax, waitingGatewayLoginsMax, waitingPasswordsMax } from "../limits.ts";
import type { Attempt, Identity, Verified } from "./exchange.ts";
import { FairQueue } from "./fair-queue.ts";
import { credentialOfSaltedPassword, saltPassword } from "./scram-keys.ts";
import { type StoredCredential, type UserDirectory, wrongPassword } from "./user-directory.ts";

interface Check {
  readonly attempt: Attempt;
  readonly user: string;
  readonly password: string;
  readonly resolve: (verified: Verified) => void;
  readonly reject: (error: unknown) => void;
}

/** The most password checks per event loop turn. Those that need no key derivation would otherwise all run in one. */
const checksPerTurn = 16;

/** Hashes one password at a time, because fsync needs the same thread pool. */
export class PasswordChecker {
  readonly #clock: Clock;
  readonly #hashing: Hashing;
  readonly #directory: UserDirectory;
  readonly #waiting = new FairQueue<Check>(
    ({ attempt }) => attempt.protocol,
    () => new FairQueue(({ attempt }) => attempt.host),
  );
  /**
   * A keyed hash of each password that was right, by its stored key. A client that gave up while it
   * waited then costs no second derivation, so even the longest queue drains.
   */
  readonly #known = new WeakMap<Uint8Array, string>();
  /**
   * Keyed hashes of wrong passwords, least recently tried first. Repeating one is no guess, so devices with
   * stale passwords cost no derivation, and do not use up the failures of an address that they share.
   */
  readonly #knownWrong = new Set<string>();
  #isRunning = false;

  constructor(clock: Clock, hashing: Hashing, directory: UserDirectory) {
    this.#clock = clock;
    this.#hashing = hashing;
    this.#directory = directory;
  }

  /**
   * Checks a user's password.
   * @throws {ClusterError} SASL_AUTHENTICATION_FAILED, THROTTLING_QUOTA_EXCEEDED
   */
  async check(attempt: Attempt, user: string, password: string): Promise<Verified> {
    attempt.user = user;
    const { protocol } = attempt;
    const fingerprint = this.#fingerprintOf(attempt, user, password);
    if (fingerprint !== undefined && this.#knownWrong.has(fingerprint)) throw this.#rememberWrong(fingerprint);
    const isOfFleet = isProtocolName(protocol) && attempt.receivedBytes <= smallLoginBytesMax;
    if (this.#waiting.lengthOf(protocol) >= (isOfFleet ? waitingGatewayLoginsMax : waitingPasswordsMax))
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", "the broker has too many logins to check");
    return new Promise((resolve, reject) => {
      this.#waiting.push({ attempt, user, password, resolve, reject });
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    for (let count = 1; this.#waiting.length > 0; count += 1) {
      const { attempt, user, password, resolve, reject } = this.#waiting.shift()!;
      if (attempt.isAbandoned?.()) reject(new ClusterError("SASL_AUTHENTICATION_FAILED", "the connection has closed"));
      // The throttle is consulted at the front of the queue, so that parallel guesses cannot outrun it.
      else await attempt.throttled(user, () => this.#verify(attempt, user, password)).then(resolve, reject);
      if (count % checksPerTurn === 0) await turn(this.#clock);
    }
    this.#isRunning = false;
  }

  async #verify(attempt: Attempt, user: string, password: string): Promise<Verified> {
    const stored = this.#directory.credential(user, undefined);
    const passwordVersion = this.#directory.passwordVersion(user, undefined);
    const fingerprint = this.#fingerprintOf(attempt, user, password);
    if (!(await this.#matches(stored, password)) || stored.userId === undefined) throw this.#rememberWrong(fingerprint);
    const identity: Identity = { user, mechanism: "PLAIN", userId: stored.userId, passwordVersion };
    const isCurrent = this.#directory.watch(identity);
    // The password may have changed while it was being hashed.
    return isCurrent() ? { identity, isCurrent } : this.#verify(attempt, user, password);
  }

  /**
   * A hash that recognizes a repeated attempt, and changes with the user's credential. Undefined unless the client
   * is a gateway's.
   */
  #fingerprintOf({ protocol, host }: Attempt, user: string, password: string): string | undefined {
    if (!isProtocolName(protocol)) return undefined;
    const text = JSON.stringify([host, user, this.#directory.passwordVersion(user, undefined), password]);
    return toBase64(this.#hashing.hmac("sha256", encodeUtf8(this.#directory.clusterSecret), encodeUtf8(text)));
  }

  #rememberWrong(fingerprint: string | undefined): ClusterError {
    const known = this.#knownWrong;
    if (fingerprint !== undefined) {
      known.delete(fingerprint);
      known.add(fingerprint);
      if (known.size > knownWrongPasswordsMax) known.delete(known.values().next().value!);
    }
    return wrongPassword();
  }

  /**
   * Whether a password matches a stored credential. A new wrong password always takes a derivation, so its timing
   * reveals nothing about the user.
   */
  async #matches(stored: StoredCredential, password: string): Promise<boolean> {
    const hashing = this.#hashing;
    const digest = toBase64(hashing.hmac("sha256", stored.serverKey, encodeUtf8(password)));
    if (this.#known.get(stored.storedKey) === digest) return true;
    const { storedKey } = credentialOfSaltedPassword(hashing, stored, await saltPassword(hashing, stored, password));
    if (!hashing.equal(storedKey, stored.storedKey)) return false;
    this.#known.set(stored.storedKey, digest);
    return true;
  }
}
