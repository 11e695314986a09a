// The volatile side of a member: its deadlines, its connection and its held heartbeat.

import type { GroupHeartbeatRequest, PartitionRestore } from "@varve/api";
import type { PartitionId } from "@varve/model";
import { type Clock, onAbort, type Timer } from "@varve/runtime";
import type { ExpiryCause } from "./decide/leave.ts";

export class Session {
  /** For a classic member: the partitions that it reported in its joins since its last SyncGroup. */
  ownedAtJoin: readonly PartitionId[] | undefined;
  /**
   * The progress of restoring a stream pipeline's state, as the member's last heartbeat reported it. There is at
   * most one entry for each partition that it owns.
   */
  restores: readonly PartitionRestore[] | undefined;
  /** Whether the member's last heartbeat said that it applies repairs. */
  appliesRepairs = false;
  readonly #clock: Clock;
  readonly #onExpired: (cause: ExpiryCause) => void;
  readonly #deadlines = new Map<ExpiryCause, Timer>();
  #connection: AbortSignal | undefined;
  #detach: (() => void) | undefined;
  #disconnectTimeoutMs: number | undefined;
  #hasExpired = false;
  #held: { readonly request: GroupHeartbeatRequest; readonly timer: Timer; readonly resolve: () => void } | undefined;

  constructor(clock: Clock, onExpired: (cause: ExpiryCause) => void) {
    this.#clock = clock;
    this.#onExpired = onExpired;
  }

  /** Whether the member's connection has closed, or a deadline has passed and the removal is not written yet. */
  get isPresumedDead(): boolean {
    return this.#hasExpired || this.#connection?.aborted === true;
  }

  /** Whether the member has sent no heartbeat since the coordinator loaded it, which restarted its session. */
  get isUnconfirmed(): boolean {
    return this.#connection === undefined;
  }

  get heldRequest(): GroupHeartbeatRequest | undefined {
    return this.#held?.request;
  }

  /** Restarts the timer that expires the member for `cause`, or clears it if `delayMs` is undefined. */
  setDeadline(cause: ExpiryCause, delayMs: number | undefined): void {
    this.#deadlines.get(cause)?.cancel();
    this.#deadlines.delete(cause);
    if (delayMs === undefined) return;
    const timer = this.#clock.setTimer(delayMs, () => {
      this.#hasExpired = true;
      this.#onExpired(cause);
    });
    this.#deadlines.set(cause, timer);
  }

  renew(sessionTimeoutMs: number): void {
    this.#hasExpired = false;
    this.setDeadline("session-timeout", sessionTimeoutMs);
  }

  /**
   * Ties the session to the connection of the member's heartbeats.
   * @param disconnectTimeoutMs undefined if the member outlives its connection.
   */
  attach(connection: AbortSignal, disconnectTimeoutMs: number | undefined): void {
    this.#disconnectTimeoutMs = disconnectTimeoutMs;
    if (connection === this.#connection) return;
    this.#detach?.();
    this.#connection = connection;
    if (connection.aborted) return this.#disconnected();
    this.setDeadline("member-disconnected", undefined);
    this.#detach = onAbort(connection, () => this.#disconnected());
  }

  /**
   * Delays the response to a heartbeat until `release` is called, or for `waitMs`. The previous heartbeat must
   * have been released.
   */
  hold(request: GroupHeartbeatRequest, waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#held = { request, resolve, timer: this.#clock.setTimer(waitMs, () => this.release()) };
    });
  }

  release(): void {
    this.#held?.timer.cancel();
    this.#held?.resolve();
    this.#held = undefined;
  }

  close(): void {
    for (const timer of this.#deadlines.values()) timer.cancel();
    this.#detach?.();
    this.release();
  }

  #disconnected(): void {
    this.release();
    this.setDeadline("member-disconnected", this.#disconnectTimeoutMs);
  }
}
