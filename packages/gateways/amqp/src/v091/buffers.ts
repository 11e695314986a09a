// Counts what a connection buffers against the node's pool, and pauses one whose commands pile up.

import type { FairPool } from "@varve/gateway";
import type { Connection } from "@varve/listener";
import { backlogBytesMax } from "./limits.ts";

export class Buffers {
  readonly #pool: FairPool;
  readonly #holder: string;
  readonly #connection: Connection;
  #backlogBytes = 0;
  #resume: (() => void) | undefined;

  constructor(pool: FairPool, holder: string, connection: Connection) {
    this.#pool = pool;
    this.#holder = holder;
    this.#connection = connection;
  }

  /**
   * Reserves bytes of the node's buffer memory for this connection.
   * @throws {PoolError}
   */
  take(bytes: number): void {
    this.#pool.take(this.#holder, bytes);
  }

  release(bytes: number): void {
    if (bytes > 0) this.#pool.release(this.#holder, bytes);
  }

  /**
   * Reserves buffer memory for a command that waits behind a slow one.
   * @throws {PoolError}
   */
  takeBacklog(bytes: number): void {
    this.take(bytes);
    this.#backlogBytes += bytes;
    if (this.#backlogBytes > backlogBytesMax) this.#resume ??= this.#connection.hold();
  }

  releaseBacklog(bytes: number): void {
    this.release(bytes);
    this.#backlogBytes -= bytes;
    if (this.#backlogBytes > backlogBytesMax / 2) return;
    this.#resume?.();
    this.#resume = undefined;
  }
}
