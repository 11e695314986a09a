// Remembers the authorization headers that one connection has presented, since verifying one is slow.
// A proxy sends many clients' requests on one connection, so an entry must not outlive its credential.

import { sessionsPerConnectionMax } from "../limits.ts";
import type { Identity, Verified } from "./exchange.ts";

export class HeaderCache {
  readonly #verify: (authorization: string) => Promise<Verified>;
  /** The authorization headers that are verified or being verified, least recently used first. */
  readonly #entries = new Map<string, Verified | Promise<Identity>>();

  constructor(verify: (authorization: string) => Promise<Verified>) {
    this.#verify = verify;
  }

  /**
   * Verifies an authorization header, synchronously if an earlier verification still holds. A failure is not
   * cached.
   */
  identityOf(authorization: string): Identity | Promise<Identity> {
    const known = this.#entries.get(authorization);
    const entry = known instanceof Promise || known?.isCurrent() ? known : this.#startVerifying(authorization);
    this.#entries.delete(authorization);
    this.#entries.set(authorization, entry);
    if (this.#entries.size > sessionsPerConnectionMax) this.#entries.delete(this.#entries.keys().next().value!);
    return entry instanceof Promise ? entry : entry.identity;
  }

  clear(): void {
    this.#entries.clear();
  }

  async #startVerifying(authorization: string): Promise<Identity> {
    try {
      const verified = await this.#verify(authorization);
      if (this.#entries.has(authorization)) this.#entries.set(authorization, verified);
      return verified.identity;
    } catch (error) {
      this.#entries.delete(authorization);
      throw error;
    }
  }
}
