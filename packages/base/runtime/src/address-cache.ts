// Remembers the addresses of host names, so that known hosts stay reachable while DNS fails or hangs.

import type { Clock } from "./clock.ts";

/**
 * How long callers wait for a DNS lookup before they get the host's last known addresses. The lookup goes on in
 * the background.
 */
const lookupWaitMs = 250;
/** The most host names that are cached. Beyond this, the least recently resolved one is forgotten. */
const namesMax = 1_000;

export class AddressCache<Addresses> {
  readonly #clock: Clock;
  readonly #lookUp: (host: string) => Promise<Addresses>;
  readonly #known = new Map<string, Addresses>();
  /**
   * The DNS lookups in progress, at most one per name, since each holds a thread of the pool that also runs the
   * fsyncs.
   */
  readonly #pending = new Map<string, Promise<Addresses>>();

  /**
   * Creates a cache in front of a DNS lookup.
   * @param lookUp rejects with the code ENOTFOUND if the name does not exist.
   */
  constructor(clock: Clock, lookUp: (host: string) => Promise<Addresses>) {
    this.#clock = clock;
    this.#lookUp = lookUp;
  }

  /**
   * Resolves a host name, and falls back on its last known addresses if DNS fails or is slow. Always asks DNS
   * first, so that a host is followed to a new address.
   * @throws the lookup's error, if the name has never resolved or no longer exists.
   */
  resolve(host: string): Promise<Addresses> {
    const pending = this.#pending.get(host) ?? this.#refresh(host);
    this.#pending.set(host, pending);
    return pending;
  }

  #refresh(host: string): Promise<Addresses> {
    const known = this.#known.get(host);
    return new Promise((resolve, reject) => {
      const timer = known === undefined ? undefined : this.#clock.setTimer(lookupWaitMs, () => resolve(known));
      const settle = (addresses: Addresses | undefined, error?: unknown): void => {
        timer?.cancel();
        this.#pending.delete(host);
        this.#known.delete(host);
        if (addresses === undefined) return reject(error);
        this.#known.set(host, addresses);
        if (this.#known.size > namesMax) this.#known.delete(this.#known.keys().next().value!);
        resolve(addresses);
      };
      // The address of a deleted name may belong to another host by now.
      this.#lookUp(host).then(settle, (error) => settle(error?.code === "ENOTFOUND" ? undefined : known, error));
    });
  }
}
