// The part of a call about keys that concerns one partition: its leadership, its index, and waits for either.

import { type KeyPosition, uncheckedEpoch } from "@varve/api";
import { epochBefore, type LogKeys } from "@varve/log";
import { ClusterError, errorOf, getOrInsert, type Offset, throwIfFailed } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { onAbort } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { CallBudget } from "./call-budget.ts";
import type { SharedBarrier } from "./shared-barrier.ts";

type Unsubscribe = () => void;
/** Calls `wake` at some event, until the result is called. */
export type Subscribe = (wake: () => void) => Unsubscribe;

/** The waits that a leadership's end must wake. They share one listener, since each append visits all listeners. */
const waitsByLeadership = new WeakMap<Leadership, Set<() => void>>();

export interface KeyCallOptions {
  readonly context: BrokerContext;
  readonly barrier: SharedBarrier;
  readonly partition: Partition;
  readonly leadership: Leadership;
  readonly index: LogKeys;
  readonly budget: CallBudget;
  readonly signal: AbortSignal;
}

export class KeyCall {
  readonly context: BrokerContext;
  readonly partition: Partition;
  readonly leadership: Leadership;
  readonly index: LogKeys;
  readonly signal: AbortSignal;
  readonly budget: CallBudget;
  readonly #barrier: SharedBarrier;

  constructor(options: KeyCallOptions) {
    this.context = options.context;
    this.partition = options.partition;
    this.leadership = options.leadership;
    this.index = options.index;
    this.signal = options.signal;
    this.budget = options.budget;
    this.#barrier = options.barrier;
  }

  get name(): string {
    return `${this.partition.topicName}-${this.partition.id.partition}`;
  }

  /**
   * Checks that what was read is still true: within its epoch, a leader's log only grows.
   * @throws {ClusterError} if the leadership or the index has ended; the signal's reason.
   */
  checkLeader(): void {
    this.signal.throwIfAborted();
    const led = this.partition.led(this.leadership.leaderEpoch);
    if (led.kind === "failed") throw errorOf(led.failure);
    if (led.leadership !== this.leadership || this.partition.log.keys !== this.index)
      throw new ClusterError("NOT_LEADER_OR_FOLLOWER", `${this.name}: its leader or its key index has changed`);
  }

  positionAt(offset: number): KeyPosition {
    return { offset: offset as Offset, epoch: epochBefore(this.partition.log, offset) };
  }

  /** Whether the log still has everything from this position on, and the same records before it. */
  has({ offset, epoch }: KeyPosition): boolean {
    const { log } = this.partition;
    if (offset <= log.logStart || offset > log.logEnd) return offset === log.logStart;
    return epoch === uncheckedEpoch || epochBefore(log, offset) === epoch;
  }

  /**
   * Confirms that this broker still leads, before it reports a position as lost. A deposed leader lacks its successor's.
   * @throws as `checkLeader`.
   */
  async confirmLeader(): Promise<void> {
    throwIfFailed(await this.#barrier.pass(this.signal));
    this.checkLeader();
  }

  /**
   * Waits for an event, or for the end of the leadership.
   * @param deadlineMs default: the end of the call's `maxWaitMs`.
   * @returns false at once if the time is up.
   * @throws as `checkLeader`.
   */
  async wait(subscribe: Subscribe, deadlineMs: number = this.budget.deadlineMs): Promise<boolean> {
    const { clock } = this.context;
    const leftMs = deadlineMs - clock.monotonicMs();
    this.checkLeader();
    if (leftMs <= 0) return false;
    const { promise, resolve: wake } = Promise.withResolvers<void>();
    const waits = getOrInsert(waitsByLeadership, this.leadership, () => listenForEnd(this.leadership)).add(wake);
    const timer = clock.setTimer(leftMs, wake);
    const stops = [subscribe(wake), onAbort(this.signal, wake)];
    await promise;
    timer.cancel();
    waits.delete(wake);
    for (const stop of stops) stop();
    this.checkLeader();
    return true;
  }

  /** Wakes a wait whenever more of the log is committed. */
  readonly onCommit: Subscribe = (wake) => this.partition.onChange(wake);
}

function listenForEnd(leadership: Leadership): Set<() => void> {
  const waits = new Set<() => void>();
  leadership.listen({ appended() {}, watermarksMoved() {}, ended: () => waits.forEach((wake) => void wake()) });
  return waits;
}
