// The lifetime of one `work` call: prepares the group, keeps jobs coming, and closes in order.
// Handlers and the job iterator both take their jobs from here.

import type { QueueHeartbeatResponse } from "@varve/api";
import {
  acquireRecordsMax,
  ClusterError,
  newWorkGroup,
  uuidToText,
  validateGroupId,
  validateTopicName,
} from "@varve/model";
import { Backoff, type Timer, TimeSlicer, untilAborted } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import { type Values, withDefaults } from "../../base/options/options.ts";
import { withGrace } from "../../base/retries/deadline.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { OwnWaits } from "../../connection/waits/wait-reporter.ts";
import { retryIndefinitely } from "../../log/consumer/locator.ts";
import { checkChoice } from "../../log/group/group-options.ts";
import type { Job } from "../../log/job-records/job.ts";
import { warnOfEarlierRecords } from "../settings/first-start.ts";
import { GroupSettings, type Settings } from "../settings/group-settings.ts";
import { settingsOf } from "../settings/option-settings.ts";
import { type WorkOptions, workBounds } from "../settings/work-options.ts";
import { Acknowledger } from "./acknowledger.ts";
import { Acquirer } from "./acquirer.ts";
import { sendHeartbeats } from "./heartbeats.ts";
import { JobLeases } from "./job-leases.ts";
import { JobReports } from "./job-reports.ts";
import { JobSelection, type JobSelectionOptions } from "./job-selection.ts";
import type { Lease } from "./lease.ts";
import { PrefetchBuffer } from "./prefetch-buffer.ts";
import { QueuePartitions } from "./queue-partitions.ts";
import { RevocationWatch } from "./revocation-watch.ts";
import type { SuspectLock } from "./suspect-lock.ts";
import { WorkerWarnings } from "./worker-warnings.ts";

/**
 * How long a closing worker waits for its last acquire requests to end, and for the heartbeat that
 * leaves the group. If the worker is forced to stop, its pending acks also get this long.
 */
const leaveMs = 2_000;
const firstHeartbeatMsMax = 1_000;
/**
 * How long a closing worker waits for handlers to stop after it has aborted their signals. The jobs of
 * handlers that stop in time return to the queue at once.
 */
const interruptMs = 1_000;
/**
 * How long a `queue.work` handler may keep running after its timeout, before the worker stops waiting
 * and fails the attempt.
 */
const timeoutGraceMs = 1_000;
/**
 * The shortest time between two attempts to recreate a missing dead-letter topic. Each denied attempt
 * adds to the audit log.
 */
const restoreIntervalMs = 30_000;

export interface QueueWorkerOptions {
  readonly context: ClientContext;
  readonly topics: string | readonly string[];
  readonly options: WorkOptions;
  /** The client's open workers. The new worker adds itself, and removes itself once it has closed. */
  readonly workers: Set<QueueWorker>;
  /**
   * The lock by which a client's workers stop acquiring while one of them runs jobs that are suspected
   * of crashing the process.
   */
  readonly suspectLock: SuspectLock;
  /** Whether the application iterates over the jobs with `for await`, instead of passing a handler. */
  readonly isLoop: boolean;
  /** The most jobs in one handler call. Default 1. */
  readonly batchSize?: number;
  /** The default settings to store if the queue has no settings yet. */
  readonly newGroup: Settings;
  /** An extra setup step, which runs after the queue's settings are stored and before any job is acquired. */
  readonly prepare?: ((signal: AbortSignal) => Promise<void>) | undefined;
  readonly queueObject?: QueueObjectWorker | undefined;
}

/** The extra behaviour of a worker that was started by `queue.work` rather than `varve.work`. */
export interface QueueObjectWorker {
  /** Creates the queue's topic and group if needed. The worker calls this before any other step. */
  readonly declare: (signal: AbortSignal) => Promise<void>;
  readonly selection: JobSelectionOptions;
  /**
   * Whether this running job keeps others waiting, through a concurrency limit, key order or a
   * deduplication id. Never rejects.
   */
  readonly blocksOtherJobs: (job: Job) => Promise<boolean>;
}

/**
 * One `work` or `serve` call: sets up the queue, keeps jobs coming, and shuts down in order.
 *
 * A worker is starting, running, closing or closed. It acquires nothing until its settings are stored,
 * so that no job runs under the wrong retry rules. While closing it starts no job, but renews the locks
 * of running jobs and sends their acks, so that other workers do not repeat them. That wait ends at
 * `closeTimeoutMs` or on `abandon`.
 */
export class QueueWorker {
  readonly context: ClientContext;
  readonly options: WorkOptions;
  readonly limits: Values<typeof workBounds>;
  readonly leases: JobLeases;
  readonly warnings: WorkerWarnings;
  /** Tells the cluster which jobs the worker is stuck on. */
  readonly waits: OwnWaits;
  readonly buffer: PrefetchBuffer;
  /**
   * Tells the worker when to yield to the event loop, so that synchronous handlers do not starve acks and lock
   * renewals.
   */
  readonly slicer: TimeSlicer;
  /** Settles when the worker has shut down and sent its last ack. Rejects with the worker's first failure. */
  readonly closed: Promise<void>;
  /**
   * Resolves when all handlers have ended. Closing waits for this, since a handler may keep running
   * after it has acknowledged its job.
   */
  handlers: Promise<unknown> = Promise.resolve();
  /**
   * Whether the worker gives up on a handler soon after its timeout, and starts another in its place. A
   * handler that has read `job.signal` then fails its attempt even if it returns. True for `queue.work`
   * and `queue.workBatches`.
   */
  readonly isStrictOnTimeouts: boolean;
  /**
   * Tells whether a running job keeps other jobs waiting under the queue's limits. Set only for
   * `queue.work` and `queue.workBatches`.
   */
  readonly blocksOtherJobs: QueueObjectWorker["blocksOtherJobs"] | undefined;
  /** Called when a job is still unacknowledged after its timeout and grace period. By default the worker fails. */
  onStuck = (_lease: Lease, error: unknown): void => this.abandon(error);
  /** Called when an attempt at a step has failed. */
  onStepFailure = (_job: Job, _error: Error): void => {};
  readonly #topics: readonly string[];
  readonly #memberId: string;
  readonly #backoff: Backoff;
  readonly #partitions: QueuePartitions;
  readonly #acks: Acknowledger;
  readonly #acquirer: Acquirer;
  readonly #revocations: RevocationWatch;
  readonly #closing = new AbortController();
  readonly #abandoned = new AbortController();
  readonly #ended = new AbortController();
  readonly #ready = Promise.withResolvers<void>();
  readonly #firstHeartbeat = Promise.withResolvers<void>();
  #hasSentHeartbeat = false;
  #isStarted = false;
  #failure: { readonly error: unknown } | undefined;
  #closeTimer: Timer | undefined;

  /**
   * Checks the options, and starts the worker in the background.
   * @throws {ClusterError} for invalid options.
   */
  constructor({
    context,
    topics,
    options,
    workers,
    suspectLock,
    isLoop,
    batchSize = 1,
    newGroup,
    prepare,
    queueObject,
  }: QueueWorkerOptions) {
    const { clock, entropy } = context.ports;
    const { group: groupId, from: start = "earliest" } = options;
    if (typeof groupId !== "string")
      throw new ClusterError("INVALID_CONFIG", "the group option must be the name of a share group");
    validateGroupId(groupId);
    checkChoice("from", start, ["earliest", "latest", "start", "end"]);
    const from = start === "latest" || start === "end" ? "latest" : "earliest";
    this.#topics = topicNames(topics);
    const settings = new GroupSettings(context, this.#topics, groupId, settingsOf(options), newGroup);
    this.isStrictOnTimeouts = queueObject !== undefined;
    this.blocksOtherJobs = queueObject?.blocksOtherJobs;
    this.context = context;
    this.options = options;
    this.limits = withDefaults(workBounds, options);
    this.slicer = new TimeSlicer(clock);
    this.#memberId = uuidToText(entropy.bytes(16));
    this.#backoff = new Backoff(entropy, context.retryBackoffMs, context.retryBackoffMsMax);
    const onDemand = () => this.#acquirer.wake();
    const onFailure = (error: unknown) => this.fail(error);
    const changed = () => {
      this.#acks.wake();
      for (const partition of this.leases.partitions) this.#revocations.watch(partition);
      onDemand();
    };
    this.#partitions = new QueuePartitions(context, this.#topics, this.#backoff, { changed, failed: onFailure });
    const member = { context, groupId, memberId: this.#memberId, partitions: this.#partitions };
    const acks = new Acknowledger({
      ...member,
      closing: this.closing,
      onEnded: (ack, error, confirmation) => {
        if (error !== undefined) this.#acquirer.lost.ackFailed(ack, error);
        this.leases.ackEnded(ack, error, confirmation);
      },
      onAccepted: (lease, { receivedAtMs }) => this.leases.acceptEnded(lease, receivedAtMs),
      onSettled: onDemand,
    });
    const warnings = new WorkerWarnings(context, groupId);
    const onBlocked = (lease: Lease, blockedMs: number) => warnings.blocked(lease, blockedMs);
    const reports = new JobReports(context, (kind, message) => warnings.report(kind, message));
    this.waits = context.waitReports.open({ kind: "queue", name: groupId, topics: this.#topics });
    const leases = new JobLeases({
      clock,
      waits: this.waits,
      acks,
      reports,
      processingTimeoutMs: this.limits.processingTimeoutMs,
      graceMs: queueObject === undefined ? this.limits.closeTimeoutMs : timeoutGraceMs,
      timeoutOption: queueObject === undefined ? "processingTimeoutMs" : "timeoutMs",
      reportsDurations: queueObject !== undefined,
      onStuck: (lease, error) => this.onStuck(lease, error),
      onBlocked,
      onFailure: (job, cause) => context.tracing.fail(job, cause),
      onStepFailure: (job, error) => this.onStepFailure(job, error),
      warnOnce: (kind, text) => warnings.once(kind, text),
    });
    const { concurrency, prefetch } = this.limits;
    const buffer = new PrefetchBuffer({
      clock,
      lanes: isLoop ? 1 : concurrency,
      batchSize,
      prefetch,
      giveBack: (lease) => leases.giveBack(lease),
      onDemand,
    });
    this.#acks = acks;
    this.leases = leases;
    this.warnings = warnings;
    this.buffer = buffer;
    this.#revocations = new RevocationWatch({ ...member, leases });
    const selected = queueObject?.selection ?? selectionByFilter(settings.given.get("share.filter"));
    this.#acquirer = new Acquirer({
      ...member,
      from,
      concurrency: Math.min(concurrency * batchSize, acquireRecordsMax),
      batchSize,
      buffer,
      leases,
      acks,
      suspectLock,
      selection: selected && new JobSelection(selected, (message) => warnings.report("selection", message)),
      onPositioned: () => this.#checkReady(),
      onJobs: (partition) => this.#revocations.watch(partition),
      onSuspects: (partition) => warnings.isolating(partition),
      onFailure,
    });
    workers.add(this);
    // A server skips old requests, since they have expired.
    const runsOldRecords = from === "earliest" && newGroup === newWorkGroup;
    this.closed = this.#run(settings, runsOldRecords, prepare, queueObject?.declare).finally(() =>
      workers.delete(this),
    );
    this.closed.then(this.#ready.resolve, this.#ready.reject);
    this.#ready.promise.catch(() => {});
    if (from === "latest") context.startHolds.add((topic) => this.#topics.includes(topic), this.#ready.promise);
    context.log.follow("worker", groupId, this.#ready.promise, this.closed);
  }

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  ready({ signal }: CallOptions = {}): Promise<void> {
    return untilAborted(this.#ready.promise, signal);
  }

  /**
   * Marks a job as running. Call this directly before handing the job to the application.
   * @returns false if the job must not run, for example because the worker is closing.
   */
  start(lease: Lease, nowMs: number): boolean {
    if (!this.closing.aborted) return this.leases.start(lease, nowMs);
    this.leases.giveBack(lease);
    return false;
  }

  /** Starts no more jobs. The worker then waits for the running ones and their acks. */
  close(): void {
    if (this.closing.aborted) return;
    const reason = new DOMException("the worker is closed", "AbortError");
    this.#closing.abort(reason);
    this.#closeTimer = this.context.ports.clock.setTimer(this.limits.closeTimeoutMs, () =>
      this.#abandoned.abort(reason),
    );
    void this.#acquirer.stop();
    this.buffer.close();
    this.leases.leave();
  }

  /** Closes the worker with an error: the running jobs' signals abort, and `closed` rejects. */
  fail(error: unknown): void {
    this.#failure ??= { error };
    this.close();
    this.leases.interruptRunning(error);
  }

  /** Fails the worker as `fail` does, but does not wait `closeTimeoutMs` for its running jobs. */
  abandon(error: unknown): void {
    this.fail(error);
    this.#abandoned.abort(error);
  }

  #checkReady(): void {
    if (this.#isStarted && this.#hasSentHeartbeat && this.#partitions.all.every(({ isPositioned }) => isPositioned))
      this.#ready.resolve();
  }

  async #run(
    settings: GroupSettings,
    runsOldRecords: boolean,
    prepare: QueueWorkerOptions["prepare"],
    declare: QueueWorkerOptions["prepare"],
  ): Promise<void> {
    const { context, closing } = this;
    const { signal } = this.options;
    const abort = () => this.fail(signal?.reason);
    const retry = (step: () => Promise<unknown>) =>
      retryIndefinitely(context, this.#backoff, closing, () => step().then(() => true));
    let heartbeats: Promise<void> | undefined;
    signal?.addEventListener("abort", abort, { once: true });
    try {
      signal?.throwIfAborted();
      if (declare !== undefined) await retry(() => declare(closing));
      await Promise.all(this.#topics.map((name) => retry(() => context.metadata.resolve(name, closing))));
      const wait = context.waits.track(`a worker of queue ${this.options.group} is waiting to start`);
      if (settings.given.size > 0) {
        // The coordinator compares a worker's options with those of the others only if it knows the worker.
        heartbeats = this.#sendHeartbeats(settings);
        await this.#awaitFirstHeartbeat();
      }
      await retry(() => settings.store(closing, { workerId: this.#memberId, wait }));
      this.warnings.retriesAtOnce = settings.retriesAtOnce;
      if (settings.isNew && runsOldRecords)
        void warnOfEarlierRecords(context, this.options.group, this.#topics, closing);
      await retry(async () => prepare?.(closing));
      this.#partitions.watch();
      this.#isStarted = true;
      heartbeats ??= this.#sendHeartbeats(settings);
      await untilAborted(new Promise(() => {}), closing);
    } catch (error) {
      if (!closing.aborted) this.fail(error);
    }
    await this.#shutDown(heartbeats);
    this.waits.close();
    signal?.removeEventListener("abort", abort);
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /**
   * Waits for the worker's first heartbeat to succeed or fail, but at most a second. This wait emits
   * no warning, so without the limit an outage would stall the startup silently. The next step,
   * storing the queue's settings, does warn.
   */
  async #awaitFirstHeartbeat(): Promise<void> {
    const timer = this.context.ports.clock.setTimer(firstHeartbeatMsMax, this.#firstHeartbeat.resolve);
    await untilAborted(this.#firstHeartbeat.promise, this.closing).finally(() => timer.cancel());
  }

  #sendHeartbeats(settings: GroupSettings): Promise<void> {
    const { group: groupId, clientId = "varve" } = this.options;
    const { clock } = this.context.ports;
    let restoreAtMs = Number.NEGATIVE_INFINITY;
    let dispute: string | undefined;
    const follow = ({ assignment, problems, missingTopic }: QueueHeartbeatResponse) => {
      const before = dispute;
      dispute = problems.find(({ kind }) => kind === "workers-disagree")?.what;
      if (!this.#isStarted) return this.warnings.problems(problems.filter(({ what }) => what === dispute));
      // The queue may have kept another worker's values, or have been changed by one that did not know of this one.
      if (dispute !== before && settings.given.size > 0)
        settings.store(this.closing, { workerId: this.#memberId, isRepeat: true }).catch((error: unknown) => {
          if (isTransient(error)) dispute = "";
        });
      this.#partitions.compare(assignment);
      if (missingTopic === "" || clock.monotonicMs() < restoreAtMs) return this.warnings.problems(problems);
      restoreAtMs = clock.monotonicMs() + restoreIntervalMs;
      void settings.restoreDeadLetterTopic(missingTopic, this.closing);
    };
    return sendHeartbeats({
      context: this.context,
      member: {
        groupId,
        memberId: this.#memberId,
        clientId,
        clientHost: "",
        topicNames: this.#topics,
        options: { settings: settings.given },
      },
      closing: this.closing,
      ended: this.#ended.signal,
      onResponse: (response) => {
        // A waiting acquire request would not notice that its permission was revoked.
        if (response === undefined) this.#acquirer.interrupt();
        else follow(response);
        this.#hasSentHeartbeat = true;
        this.#firstHeartbeat.resolve();
        this.#checkReady();
      },
    });
  }

  async #shutDown(heartbeats: Promise<void> | undefined): Promise<void> {
    const { clock } = this.context.ports;
    const { leases } = this;
    const abandoned = this.#abandoned.signal;
    const leaving = withGrace(clock, this.closing, leaveMs, "leaving", () =>
      Promise.all([this.#acquirer.stop(), heartbeats]),
    ).catch(() => {});
    const jobsEnded = async (signal: AbortSignal) => {
      while (leases.running > 0) await untilAborted(leases.nextFinished(), signal);
    };
    try {
      await untilAborted(this.handlers, abandoned);
      await jobsEnded(abandoned);
    } catch (reason) {
      leases.interruptRunning(reason);
      // Jobs that are still running after this stay locked until their locks expire.
      await withGrace(clock, abandoned, interruptMs, "interrupting", jobsEnded).catch(() => {});
      if (leases.running > 0 && !this.hasFailed) this.warnings.abandoned(leases.running);
    }
    leases.dispose();
    this.#revocations.dispose();
    // The last acquire responses may add jobs to return.
    await withGrace(clock, abandoned, leaveMs, "acknowledging", () => leaving.then(() => this.#acks.drained())).catch(
      () => {},
    );
    this.#ended.abort();
    this.#partitions.dispose();
    this.#acks.dispose();
    this.#closeTimer?.cancel();
  }
}

/**
 * Makes a worker apply its own `filter` option to the jobs that it gets. While a queue's workers have
 * different filters, the broker delivers the jobs that match any of them.
 */
function selectionByFilter(filter: string | undefined): JobSelectionOptions | undefined {
  if (!filter) return undefined;
  const advice = "they wait for a worker that takes them, or for `varve queue purge`";
  return { filter, isPartial: false, describeLeft: () => `it has jobs that this worker's filter rejects; ${advice}` };
}

export function topicNames(topics: string | readonly string[]): readonly string[] {
  const names = [...new Set([topics].flat())];
  if (names.length === 0 || names.some((name) => typeof name !== "string"))
    throw new ClusterError("INVALID_CONFIG", "a queue worker needs a topic name, or a list of them");
  for (const name of names) validateTopicName(name);
  return names;
}
