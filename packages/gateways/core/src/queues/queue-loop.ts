// Takes the jobs of one share group for all of a node's consumers, and deals them out in turn.

import type { FailedAcquires, RawJobs, TakenJob } from "@varve/client";
import { ClusterError, failureOf } from "@varve/model";
import { sleep, ThrottledLogger } from "@varve/runtime";
import { hasCode } from "../error-codes.ts";
import type { GatewayPorts } from "../options.ts";
import { HeldJobs, isOutage } from "./held-jobs.ts";
import { bytesPerTakeMax, jobsPerTakeMax, readAheadBytesMax } from "./limits.ts";
import { ReadAhead, type ReadAheadMode } from "./read-ahead.ts";

export interface LoopConsumer {
  /** How many more jobs it takes now. After returning 0, it must be woken. */
  credit(): number;
  /** Holds the job in the loop's `held`. @returns false if it does not take the job after all. */
  deliver(job: TakenJob, nowMs: number): boolean;
  /** The queue cannot be used any more. It must remove itself from the loop. */
  fail(error: ClusterError): void;
}

export interface QueueLoopOptions {
  readonly ports: GatewayPorts;
  readonly jobs: RawJobs;
  readonly topic: string;
  /** The group's, if it outlives the loop. */
  readonly held?: HeldJobs;
  /** See read-ahead.ts. By default it locks no more jobs than its consumers have credit for. */
  readonly readAhead?: ReadAheadMode;
  readonly groupId: string;
  /** Shown in the queue's description. */
  readonly clientId: string;
  /** A filter for what the consumers may read, if that is less than the group has. */
  readonly scope: string | undefined;
  /** Aborts at shutdown. */
  readonly signal: AbortSignal;
  ensureTopic(): Promise<unknown>;
  /**
   * Makes sure that the group exists and reads the topic. Called first, and after a take has not found the group.
   * @returns its `share.owner`. @throws if the queue was deleted.
   */
  open(): Promise<string>;
  /** False once this node may have lost its claim on the queue. */
  isClaimed(): boolean;
  /** The last consumer has left. */
  stopped(): void;
}

const pollMs = 5_000;
const retryMs = 250;
const warningIntervalMs = 10_000;

export class QueueLoop {
  readonly ports: GatewayPorts;
  readonly groupId: string;
  readonly held: HeldJobs;
  /** Resolves once the group's start is fixed. */
  readonly started: Promise<unknown>;
  /** Resolves once the loop makes no further call. */
  readonly ended: Promise<unknown>;
  readonly #options: QueueLoopOptions;
  readonly #consumers = new Set<LoopConsumer>();
  /** Those that may have credit, in the order of their turns. */
  readonly #ready = new Set<LoopConsumer>();
  readonly #ahead: ReadAhead;
  #scope: string | undefined;
  /** Undefined while the group is not known to exist. */
  #owner: string | undefined;
  #isDealDue = false;
  readonly #stopping = new AbortController();
  /** Calls of `drain` that no take has served yet. */
  #drains: { readonly consumer: LoopConsumer; readonly resolve: () => void }[] = [];
  /** Ends the wait of the current take. */
  #polling = new AbortController();
  #wakeUp: (() => void) | undefined;
  readonly #warnings: ThrottledLogger;

  constructor(options: QueueLoopOptions) {
    const { ports, jobs, groupId, signal } = options;
    this.ports = ports;
    this.#warnings = new ThrottledLogger(ports, { intervalMs: warningIntervalMs });
    this.groupId = groupId;
    this.held = options.held ?? new HeldJobs(ports.clock, jobs, groupId, signal);
    this.#ahead = new ReadAhead(ports.clock, this.held, options.readAhead ?? "off");
    this.#options = options;
    this.#scope = options.scope;
    const started = this.#start();
    this.started = started;
    this.ended = started.then(
      () => Promise.all([this.#run(), this.#stayListed()]),
      () => {},
    );
  }

  /** It gets no job until it is woken. */
  add(consumer: LoopConsumer): void {
    this.#consumers.add(consumer);
  }

  wake(consumer: LoopConsumer): void {
    if (this.#consumers.has(consumer)) this.#ready.add(consumer);
    if (this.#ahead.size > 0) this.#dealSoon();
    this.#wakeUp?.();
  }

  /** Replaces the options' `scope`, from the next take on. */
  setScope(scope: string | undefined): void {
    this.#scope = scope;
    this.#polling.abort();
  }

  /** Returns the jobs that it has read ahead. Not to be called from inside a delivery. */
  giveBack(): void {
    this.#ahead.giveBack();
  }

  /** Resolves once the consumer has no credit or has left, or a take that began after the call has found nothing. */
  drain(consumer: LoopConsumer): Promise<void> {
    if (!this.#consumers.has(consumer)) return Promise.resolve();
    return new Promise((resolve) => {
      this.#drains.push({ consumer, resolve });
      this.#polling.abort();
      this.wake(consumer);
    });
  }

  /** @returns whether it was the last, which stops the loop. */
  remove(consumer: LoopConsumer): boolean {
    this.#ready.delete(consumer);
    if (!this.#consumers.delete(consumer) || this.#consumers.size > 0) return false;
    this.#stopping.abort();
    this.#polling.abort();
    this.#dealSoon();
    this.#wakeUp?.();
    this.#options.stopped();
    return true;
  }

  fail(error: ClusterError): void {
    for (const consumer of [...this.#consumers]) consumer.fail(error);
  }

  /** Waits while the cluster is unavailable, unless every consumer gives up. */
  async #start(): Promise<void> {
    for (;;) {
      try {
        await this.#options.ensureTopic();
        this.#owner = await this.#options.open();
        return;
      } catch (error) {
        if (this.#stopping.signal.aborted || !(await this.#backOff(error))) throw error;
      }
    }
  }

  #stayListed(): Promise<void> {
    const { jobs, groupId, topic, clientId, signal } = this.#options;
    return jobs.stayListed(groupId, topic, { clientId, leaving: this.#stopping.signal, signal });
  }

  async #run(): Promise<void> {
    const { jobs, groupId, topic, signal } = this.#options;
    const failed: FailedAcquires = new Map();
    // The start is fixed, so `from` applies only to new partitions and a recreated topic, whose records are all later.
    const fixed = { from: "earliest", pollMs, failed, signal } as const;
    while (!this.#stopping.signal.aborted) {
      try {
        await this.#options.ensureTopic();
        this.#owner ??= await this.#options.open();
        if (this.held.isRequeueing) await this.held.requeued();
        if (!this.#options.isClaimed())
          this.fail(new ClusterError("BROKER_NOT_AVAILABLE", "this node has lost contact with the cluster"));
        if (this.#polling.signal.aborted) this.#polling = new AbortController();
        const credit = this.#credit();
        const extra = this.#stopping.signal.aborted ? 0 : this.#ahead.wanted();
        const limit = credit + extra;
        const maxBytes = extra > 0 ? readAheadBytesMax / 2 : bytesPerTakeMax;
        const { requeues } = this.held;
        const isAhead = extra > 0 || this.#ahead.size > 0;
        const drains = this.#drains.length;
        const mayWait = drains === 0 && (extra === 0 || this.#ahead.mayWait);
        const waiting = { waitMs: mayWait ? pollMs : 0, stopWaiting: this.#polling.signal };
        const wanted = { limit, maxBytes, filter: this.#scope, ifOwner: this.#owner };
        const taken = limit === 0 ? [] : await jobs.take(groupId, topic, { ...fixed, ...waiting, ...wanted });
        this.#ahead.add(this.held.withoutRepeats(taken), limit);
        // They would overtake the jobs that went back meanwhile.
        if (isAhead && this.held.requeues !== requeues) this.#ahead.giveBack();
        this.#deal();
        if (this.#drains.length > 0) this.#endDrains(taken.length === 0 ? drains : 0);
        if (limit === 0 && !this.#stopping.signal.aborted) await this.#sleep();
      } catch (error) {
        if (this.#owner !== undefined && hasCode(error, "GROUP_ID_NOT_FOUND")) this.#owner = undefined;
        else if (!(await this.#backOff(error))) this.fail(error as ClusterError);
      }
    }
    this.#ahead.giveBack();
    this.#endDrains(this.#drains.length);
    await this.held.stored();
    if (failed.size === 0 || signal.aborted || this.#owner === undefined) return;
    // The queue's next consumer would otherwise get these jobs only when their locks expire.
    await this.#options
      .ensureTopic()
      .then(() => jobs.take(groupId, topic, { ...fixed, ifOwner: this.#owner, limit: 0, waitMs: 0 }))
      .catch((error) => signal.aborted || failureOf(error));
  }

  /** Ends the first `count`, and those whose consumer takes no more. */
  #endDrains(count: number): void {
    this.#drains = this.#drains.filter(({ consumer, resolve }, at) => {
      const isOver = at < count || !this.#consumers.has(consumer) || consumer.credit() === 0;
      if (isOver) resolve();
      return !isOver;
    });
  }

  async #sleep(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#wakeUp = resolve;
    });
    this.#wakeUp = undefined;
  }

  /** @returns false if a retry cannot help. */
  async #backOff(error: unknown): Promise<boolean> {
    if (!(error instanceof ClusterError)) throw error;
    if (this.#options.signal.aborted || !isOutage(error)) return false;
    this.#warnings.warn("gateway clients are waiting for their queue", { queue: this.groupId, cause: error.message });
    await sleep(this.ports.clock, retryMs, this.#stopping.signal).catch(() => {});
    return true;
  }

  #credit(): number {
    let total = 0;
    for (const consumer of this.#ready) {
      const credit = consumer.credit();
      if (credit === 0) this.#ready.delete(consumer);
      total += credit;
      if (total >= jobsPerTakeMax) return jobsPerTakeMax;
    }
    return total;
  }

  #deal(): void {
    const ahead = this.#ahead;
    // The iterator also visits the consumers that are added again.
    for (const consumer of this.#ready) {
      const job = ahead.first;
      if (job === undefined) break;
      this.#ready.delete(consumer);
      if (consumer.credit() === 0 || !consumer.deliver(job, ahead.firstTakenMs)) continue;
      ahead.shift();
      if (this.#consumers.has(consumer)) this.#ready.add(consumer);
    }
    ahead.keepRest();
  }

  #dealSoon(): void {
    if (this.#isDealDue) return;
    this.#isDealDue = true;
    void Promise.resolve().then(() => {
      this.#isDealDue = false;
      // A job that goes back to the queue must come first.
      if (this.held.isRequeueing || this.#consumers.size === 0) this.#ahead.giveBack();
      else this.#deal();
    });
  }
}
