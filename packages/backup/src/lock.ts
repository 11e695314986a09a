// Keeps a removal from deleting the chunks that a running backup or restore uses. Not every
// store has conditional writes, so each side writes its own lock, and then looks for those of the other.

import { ClusterError, encodeUtf8, failureOf, uuidToText } from "@varve/model";
import { anySignal, sleep } from "@varve/runtime";
import type { Repository } from "./repository.ts";
import type { TransferOptions } from "./transfer.ts";

type Kind = "use" | "remove";

const prefix = "locks/";
const keyPattern = /^locks\/(use|remove|released)-[\w-]{22}$/;
const pollMs = 2_000;
const renewalMs = 60_000;
/**
 * How long a lock on the backup store lasts without renewal, by the object store's clock. As a safety
 * margin, its holder considers it lost after half that time.
 */
export const lockLapseMs = 600_000;
const content = encodeUtf8("A lock of a varve backup command. It lapses after ten minutes.\n");
const releaseMsMax = 5_000;
/**
 * The duration from which a write of the backup store's lock object is assumed to have been retried.
 * Its first attempt could then still arrive, and recreate the lock after its release.
 */
const slowWriteMs = 1_000;
const idOf = (key: string) => key.slice(key.indexOf("-") + 1);
const releasedKeyOf = (key: string) => `${prefix}released-${idOf(key)}`;

export class Lock implements AsyncDisposable {
  readonly #repository: Repository;
  readonly #key: string;
  readonly #released = new AbortController();
  #renewing: Promise<unknown> | undefined;
  #renewedMs = Number.NEGATIVE_INFINITY;
  /**
   * How many writes of the lock object may still reach the store late, and so recreate the lock after
   * its deletion.
   */
  #doubtfulWrites = 0;

  private constructor(repository: Repository, kind: Kind) {
    this.#repository = repository;
    this.#key = `${prefix}${kind}-${uuidToText(repository.ports.entropy.bytes(16))}`;
  }

  /**
   * Writes a lock to the store, and renews it until it is disposed. Locks of the same kind do not
   * exclude each other.
   * @throws {ClusterError} if the store rejects the write.
   */
  static async write(repository: Repository, kind: Kind, signal: AbortSignal): Promise<Lock> {
    const lock = new Lock(repository, kind);
    await lock.renew(signal).catch(async (error: unknown) => {
      await lock[Symbol.asyncDispose]();
      throw error;
    });
    lock.#renewing = lock.#renewPeriodically().catch(failureOf);
    return lock;
  }

  /**
   * Whether the lock was renewed so recently that no other process can consider it expired. Uses
   * the wall clock, which keeps running while this machine is suspended.
   */
  get isFresh(): boolean {
    return this.#freshMs > 0;
  }

  /**
   * Runs a request that is safe only under the lock. A store can hold a request back for longer than the lock lasts,
   * so the request is aborted when the lock's last renewal ceases to be fresh.
   * @throws `lost` if the lock is not fresh, or ceases to be.
   */
  async whileFresh(request: (signal: AbortSignal) => Promise<void>, lost: Error, signal: AbortSignal): Promise<void> {
    if (!this.isFresh) throw lost;
    const lapse = new AbortController();
    const timer = this.#repository.ports.clock.setTimer(this.#freshMs, () => lapse.abort(lost));
    await request(anySignal([signal, lapse.signal])).finally(() => timer.cancel());
  }

  async renew(signal: AbortSignal): Promise<void> {
    const startMs = this.#repository.ports.clock.wallMs();
    this.#doubtfulWrites += 1;
    await this.#repository.store.put(this.#key, content, signal);
    if (this.#repository.ports.clock.wallMs() - startMs < slowWriteMs) this.#doubtfulWrites -= 1;
    this.#renewedMs = startMs;
  }

  /**
   * Whether the store has an unexpired lock of this kind. Deletes the expired locks that it finds.
   */
  async hasLiveLock(kind: Kind, signal: AbortSignal): Promise<boolean> {
    const { store } = this.#repository;
    const locks = (await this.#repository.list(prefix, signal)).filter(({ key }) => keyPattern.test(key));
    const nowMs = locks.find(({ key }) => key === this.#key)?.modifiedMs;
    if (nowMs === undefined) throw new ClusterError("KAFKA_STORAGE_ERROR", `${store.url} does not list ${this.#key}`);
    const isLive = (modifiedMs: number) => nowMs - modifiedMs < lockLapseMs;
    for (const { key, modifiedMs } of locks) if (!isLive(modifiedMs)) await store.delete(key, signal).catch(failureOf);
    const live = locks.filter(({ modifiedMs }) => isLive(modifiedMs)).map(({ key }) => key);
    return live.some((key) => key.startsWith(prefix + kind) && !live.includes(releasedKeyOf(key)));
  }

  /**
   * Waits until no process is deleting backups from the store. A backup or restore calls this after
   * writing its own lock.
   */
  async awaitRemovals({ signal, onWait }: TransferOptions): Promise<void> {
    while (await this.hasLiveLock("remove", signal)) {
      onWait?.("backups are being removed from the store");
      await sleep(this.#repository.ports.clock, pollMs, signal);
      await this.renew(signal);
    }
  }

  /** Releases the lock. Never rejects, since a lock that cannot be deleted expires by itself. */
  async [Symbol.asyncDispose](): Promise<void> {
    const { ports, store } = this.#repository;
    const ended = new ClusterError("REQUEST_TIMED_OUT", "the lock is released");
    const deadline = new AbortController();
    const timer = ports.clock.setTimer(releaseMsMax, () => deadline.abort(ended));
    this.#released.abort(ended);
    await this.#renewing;
    await store.delete(this.#key, deadline.signal).catch(failureOf);
    if (this.#doubtfulWrites > 0) await store.put(releasedKeyOf(this.#key), content, deadline.signal).catch(failureOf);
    timer.cancel();
  }

  /** For how much longer the lock counts as fresh without another renewal. */
  get #freshMs(): number {
    return this.#renewedMs + lockLapseMs / 2 - this.#repository.ports.clock.wallMs();
  }

  async #renewPeriodically(): Promise<never> {
    const { signal } = this.#released;
    for (;;) {
      await sleep(this.#repository.ports.clock, renewalMs, signal);
      if (this.isFresh) await this.renew(signal).catch(failureOf);
    }
  }
}
