// Distributes the jobs of one share group round-robin among a node's consumers, and keeps the group open for
// them.

import { ClusterError, hasCode, uuidToText } from "@varve/model";
import { sleep, ThrottledLogger } from "@varve/runtime";
import type { GatewayPorts } from "../options.ts";
import type { ReceivedJob } from "./held-job.ts";
import type { HeldJobs } from "./held-jobs.ts";
import { type Demand, JobReader, outageMs } from "./job-reader.ts";
import { isOutage } from "./leader-link.ts";
import { bytesPerTakeMax, jobsPerTakeMax, readAheadBytesMax } from "./limits.ts";
import type { QueueNode } from "./queue-node.ts";
import { ReadAhead, type ReadAheadMode } from "./read-ahead.ts";

export interface LoopConsumer {
  /**
   * How many more jobs the consumer can receive now. After returning 0, it gets none until `QueueLoop.wake` is
   * called.
   */
  credit(): number;
  /** How many jobs the consumer could receive if its socket were not full. */
  blockedCredit?(): number;
  /**
   * Receives a job, which the consumer must later acknowledge through `QueueLoop.held`.
   * @returns false if the consumer declines the job, which then stays buffered for any consumer on this node.
   */
  deliver(job: ReceivedJob): boolean;
  /** Reports that the queue cannot be used any more. The consumer must remove itself from the loop. */
  fail(error: ClusterError): void;
}

export interface QueueLoopOptions {
  readonly node: QueueNode;
  readonly groupId: string;
  readonly topic: string;
  /** When the loop prefetches jobs. By default it locks no more jobs than its consumers have credit for. */
  readonly readAhead?: ReadAheadMode;
  /** The client id under which this node is listed among the queue's members. */
  readonly clientId: string;
  /** A job filter, as JSON, that limits this loop's consumers to part of the group's jobs. Undefined for all jobs. */
  readonly scope: string | undefined;
  /** Makes sure that the queue's topic exists. Called at the loop's start, and after retriable failures. */
  ensureTopic(): Promise<unknown>;
  /**
   * Makes sure that the share group exists and reads the topic. Called before the first request for
   * jobs, and whenever a leader reports the group missing.
   * @returns the group's `share.owner` setting: the id of the gateway queue that it belongs to.
   * @throws if the queue was deleted.
   */
  open(): Promise<string>;
  /** Called when the last consumer has left, which stops the loop. */
  stopped(): void;
}

const retryMs = 250;
const warningIntervalMs = 10_000;

/**
 * Acquires the jobs of one share group, and distributes them round-robin among this node's consumers.
 *
 * The loop is opening until the group exists, and then reading. It opens again if a leader does not find the
 * group, and stops for good when its last consumer leaves. Every acquired job is delivered, buffered for a
 * bounded time, or returned: the node's locks do not expire, so a forgotten job would never run.
 */
export class QueueLoop {
  readonly ports: GatewayPorts;
  readonly groupId: string;
  readonly held: HeldJobs;
  /** Resolves once the share group exists and its start offsets are stored. */
  readonly started: Promise<unknown>;
  /** Resolves once the loop has stopped and sends no further request. */
  readonly ended: Promise<unknown>;
  readonly #options: QueueLoopOptions;
  readonly #consumers = new Set<LoopConsumer>();
  /**
   * The consumers that may have credit, in round-robin order. Invariant: a subset of `#consumers`, so that no
   * job goes to a consumer that has left.
   */
  readonly #ready = new Set<LoopConsumer>();
  readonly #ahead: ReadAhead;
  readonly #stopping = new AbortController();
  readonly #warnings: ThrottledLogger;
  /** The pending calls of `drain`. Each waits until its consumer can take no more jobs, or the queue is empty. */
  readonly #drains = new Set<{
    readonly consumer: LoopConsumer;
    end(): void;
    cancelCheck?: (() => void) | undefined;
  }>();
  #scope: string | undefined;
  /** The reader that acquires the loop's jobs. Undefined while the group is not known to exist. */
  #reader: JobReader | undefined;
  /** Closes the current job reader. Pass the error if a failure is the reason. */
  #endReading: ((error?: unknown) => void) | undefined;
  #isDispatchDue = false;
  #isEnsuring = false;

  constructor(options: QueueLoopOptions) {
    const { node } = options;
    const held = node.heldJobsOf(options.groupId, options.topic);
    const retained = held.retain();
    this.ports = node.ports;
    this.#warnings = new ThrottledLogger(node.ports, { intervalMs: warningIntervalMs });
    this.groupId = held.groupId;
    this.held = held;
    this.#ahead = new ReadAhead({
      node,
      held,
      mode: options.readAhead ?? "off",
      blockedCredit: () => [...this.#consumers].reduce((sum, each) => sum + (each.blockedCredit?.() ?? 0), 0),
    });
    this.#options = options;
    this.#scope = options.scope;
    const started = this.#open();
    this.started = started;
    this.ended = started
      .then(
        (owner) => this.#run(owner),
        () => {},
      )
      .finally(() => retained[Symbol.dispose]());
  }

  /** Adds a consumer to the loop. The consumer gets no job until `wake` is called for it. */
  add(consumer: LoopConsumer): void {
    this.#consumers.add(consumer);
  }

  wake(consumer: LoopConsumer): void {
    if (this.#consumers.has(consumer)) this.#ready.add(consumer);
    this.#dispatchSoon();
  }

  /** Replaces the job filter of this loop's consumers, from the next request for jobs on. */
  setScope(scope: string | undefined): void {
    if (scope !== this.#scope) this.#reader?.select({ filter: scope });
    this.#scope = scope;
  }

  /** Returns the prefetched jobs to the queue. Must not be called from inside a delivery. */
  giveBack(): void {
    this.#ahead.giveBack();
  }

  /** Resolves once the consumer can take no more jobs or has left, or the queue was found empty after the call. */
  drain(consumer: LoopConsumer): Promise<void> {
    if (!this.#consumers.has(consumer)) return Promise.resolve();
    return new Promise((resolve) => {
      const end = () => {
        this.#drains.delete(drain);
        drain.cancelCheck?.();
        resolve();
      };
      const drain = { consumer, end, cancelCheck: this.#reader?.whenEmpty(end) };
      this.#drains.add(drain);
      this.wake(consumer);
    });
  }

  /**
   * Removes a consumer.
   * @returns whether it was the last consumer, in which case the loop stops.
   */
  remove(consumer: LoopConsumer): boolean {
    this.#ready.delete(consumer);
    if (!this.#consumers.delete(consumer)) return false;
    this.#dispatchSoon();
    if (this.#consumers.size > 0) return false;
    this.#stopping.abort();
    this.#endReading?.();
    this.#options.stopped();
    return true;
  }

  fail(error: ClusterError): void {
    for (const consumer of [...this.#consumers]) consumer.fail(error);
  }

  /**
   * Makes sure that the topic and the share group exist. It retries during an outage, until every
   * consumer has left.
   * @returns the id of the gateway queue that owns the group (its `share.owner` setting).
   */
  async #open(): Promise<string> {
    const { node, ensureTopic, open } = this.#options;
    for (;;) {
      try {
        await ensureTopic();
        return await open();
      } catch (error) {
        if (!(error instanceof ClusterError) || !isOutage(error) || node.signal.aborted) throw error;
        this.#warn(error);
        await sleep(this.ports.clock, retryMs, this.#stopping.signal).catch(() => Promise.reject(error));
      }
    }
  }

  async #run(firstOwner: string): Promise<void> {
    const { node, clientId } = this.#options;
    const { groupId, topic } = this.held;
    const memberId = uuidToText(this.ports.entropy.bytes(16));
    const leave = node.cluster.queues.listMember({ groupId, memberId, topicNames: [topic], clientId, clientHost: "" });
    const left = new Promise<void>((resolve) => {
      if (this.#stopping.signal.aborted) resolve();
      else this.#stopping.signal.addEventListener("abort", () => resolve());
    }).then(leave);
    try {
      for (let owner = firstOwner; !this.#stopping.signal.aborted; owner = await this.#open()) {
        const error = await this.#read(owner);
        if (error === undefined) break;
        if (!hasCode(error, "GROUP_ID_NOT_FOUND")) throw error;
      }
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.fail(error);
    }
    await Promise.all([this.held.stored(), left]);
  }

  /**
   * Acquires jobs until the loop stops or reading fails.
   * @returns the error, or undefined if the loop has stopped.
   */
  async #read(owner: string): Promise<unknown> {
    const ended = Promise.withResolvers<unknown>();
    const reader = new JobReader(
      this.ports,
      this.held,
      {
        demand: () => this.#demand(),
        receive: (jobs, isFull, requeues) => this.#receive(jobs, isFull, requeues),
        failed: (error, failingMs) => this.#failed(error, failingMs),
      },
      { filter: this.#scope },
    );
    this.#reader = reader;
    this.#endReading = (error) => {
      this.#reader = undefined;
      this.#endReading = undefined;
      void reader.close().then(() => ended.resolve(error));
    };
    for (const drain of this.#drains) drain.cancelCheck = reader.whenEmpty(drain.end);
    reader.start(owner);
    return ended.promise;
  }

  #failed(error: ClusterError, failingMs: number): void {
    if (!isOutage(error) || this.#options.node.signal.aborted) return this.#endReading?.(error);
    if (failingMs >= outageMs) this.#warn(error);
    if (this.#isEnsuring) return;
    this.#isEnsuring = true;
    void this.#options
      .ensureTopic()
      .catch((cause) => (cause instanceof ClusterError && isOutage(cause)) || this.#endReading?.(cause))
      .finally(() => {
        this.#isEnsuring = false;
      });
  }

  #warn({ message }: ClusterError): void {
    this.#warnings.warn("gateway clients are waiting for their queue", { queue: this.groupId, cause: message });
  }

  #demand(): Demand {
    let credit = 0;
    for (const consumer of this.#ready) {
      const own = consumer.credit();
      if (own === 0) this.#ready.delete(consumer);
      credit += own;
      if (credit >= jobsPerTakeMax) break;
    }
    const extra = this.#ahead.wanted();
    const jobs = Math.max(0, Math.min(credit, this.#ahead.takeMax) - this.#ahead.size) + extra;
    const bytes = extra > 0 ? readAheadBytesMax / 2 : bytesPerTakeMax;
    return { jobs, bytes, mayWait: extra === 0 || this.#ahead.mayWait };
  }

  #receive(jobs: readonly ReceivedJob[], isFull: boolean, requeues: number): void {
    const isAhead = this.#ahead.isActive;
    this.#ahead.add(jobs, isFull);
    // Prefetched jobs would overtake any that were requeued since the request was sent.
    if (isAhead && this.held.requeues !== requeues) this.#ahead.giveBack();
    this.#dispatch();
  }

  #dispatch(): void {
    const ahead = this.#ahead;
    // The iterator also visits the consumers that are added again.
    for (const consumer of this.#ready) {
      const job = ahead.first;
      if (job === undefined) break;
      this.#ready.delete(consumer);
      job.location.consumer = consumer;
      if (consumer.credit() === 0 || !consumer.deliver(job)) {
        job.location.consumer = undefined;
        continue;
      }
      ahead.shift();
      if (this.#consumers.has(consumer)) this.#ready.add(consumer);
    }
    ahead.keepRest();
    for (const { consumer, end } of this.#drains) if (!this.#consumers.has(consumer) || consumer.credit() === 0) end();
  }

  #dispatchSoon(): void {
    if (this.#isDispatchDue) return;
    this.#isDispatchDue = true;
    void Promise.resolve().then(() => {
      this.#isDispatchDue = false;
      // A job that goes back to the queue must come first.
      if (this.held.isRequeueing || this.#consumers.size === 0) this.#ahead.giveBack();
      this.#dispatch();
      this.#reader?.pump();
    });
  }
}
