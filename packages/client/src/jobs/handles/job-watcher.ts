// Waits for the endings and the progress of one queue's jobs. All waits of a client share a few long
// polls to the queue's coordinator.

import type { AwaitedJob, AwaitJobsResponse, JobDescription } from "@varve/api";
import { awaitedJobsMax, awaitJobsMsMax, ClusterError, failureOf, type NodeId } from "@varve/model";
import { anySignal, Backoff, retry, type Timer, untilAborted } from "@varve/runtime";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { Wait } from "../../base/retries/wait-warnings.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { isTopicGone } from "./job-status.ts";

/** One caller's wait for a job's end or progress. */
interface Watch {
  readonly job: AwaitedJob;
  /**
   * Whether the awaited job's queue has been seen to exist and read the job's topic. This decides what
   * a missing queue means. If true, the queue was deleted and the wait ends. If false, it may yet be
   * created, so the wait continues.
   */
  wasStarted: boolean;
  readonly resolve: (job: JobDescription | undefined) => void;
  readonly reject: (error: unknown) => void;
  poll: Poll | undefined;
}

interface Poll {
  readonly watches: Set<Watch>;
  readonly controller: AbortController;
}

/**
 * How many long polls for job results may be less than half full. At this limit the client merges the
 * smallest into its next poll, to keep the number of open requests low.
 */
const partialPollsMax = 4;
/**
 * How long past its maximum wait a long poll may go without a response before it is retried, since its
 * broker may hang.
 */
const overdueMs = 5_000;
/**
 * How long a poll stays without a response before the client asks whether the coordinator has moved. A job is read at
 * once, but may run for hours.
 */
const quietMs = { untilRead: 1_000, untilEnd: 3_000 };

/**
 * Waits for the jobs of one queue to end or report progress, through a few shared long polls to the
 * group coordinator. Each caller's wait belongs to at most one poll at a time. When a poll ends or is
 * replaced, its unresolved waits move to a new poll, or their callers would hang.
 */
export class JobWatcher {
  readonly #context: ClientContext;
  readonly #groupId: string;
  readonly #backoff: Backoff;
  readonly #wait: Wait;
  /** The awaited jobs that no long poll covers yet. */
  readonly #pending = new Set<Watch>();
  readonly #polls = new Set<Poll>();
  /** The requests in flight, each with the broker that it was sent to. */
  readonly #attempts = new Map<AbortController, NodeId>();
  #lookup: Promise<NodeId> | undefined;
  #coordinatorId: NodeId | undefined;
  #failures = 0;
  #isScheduled = false;

  constructor(context: ClientContext, groupId: string) {
    this.#context = context;
    this.#groupId = groupId;
    this.#backoff = new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax);
    this.#wait = context.waits.track(`the client is waiting for the result of a job of queue ${groupId}`);
  }

  /** Whether no job is being awaited, and no long poll is in flight. */
  get isIdle(): boolean {
    return this.#pending.size === 0 && this.#polls.size === 0;
  }

  /**
   * Resolves when the job has ended or is unknown, or has new progress. Retries through outages.
   * @param wasStarted whether the caller has seen the job in the queue.
   * @returns undefined if the queue was deleted between two polls.
   * @throws {ClusterError} that a retry cannot fix; the signal's reason.
   */
  next(job: AwaitedJob, wasStarted: boolean, signal: AbortSignal): Promise<JobDescription | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<JobDescription | undefined>();
    const watch: Watch = { job, wasStarted, resolve, reject, poll: undefined };
    const abort = () => {
      reject(signal.reason);
      this.#pending.delete(watch);
      watch.poll?.watches.delete(watch);
      if (watch.poll?.watches.size === 0) this.#end(watch.poll);
    };
    this.#pending.add(watch);
    this.#schedule();
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    return promise.finally(() => signal.removeEventListener("abort", abort));
  }

  /**
   * Sends a separate long poll for the status of these jobs, and retries it through outages.
   * @param untilRead makes the broker respond as soon as it has read a job from the log, instead of
   *   when the job ends.
   * @throws {ClusterError} that a retry cannot fix; the signal's reason.
   */
  poll(jobs: readonly AwaitedJob[], untilRead: boolean, signal: AbortSignal): Promise<AwaitJobsResponse> {
    return this.#send(jobs, signal, untilRead);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#context.ports.clock.defer(() => this.#flush());
  }

  #flush(): void {
    const partial = [...this.#polls].filter(({ watches }) => watches.size < awaitedJobsMax / 2);
    if (this.#pending.size > 0 && partial.length >= partialPollsMax)
      this.#end(partial.reduce((one, other) => (other.watches.size < one.watches.size ? other : one)));
    // A denial fails a whole request, so each covers one topic.
    for (const watches of Map.groupBy(this.#pending, ({ job }) => job.position.id.topicId).values()) {
      while (watches.length > 0) void this.#run(watches.splice(0, awaitedJobsMax));
    }
    this.#pending.clear();
    this.#isScheduled = false;
  }

  /** Cancels a long poll, and schedules a new one for the jobs that it was still waiting for. */
  #end(poll: Poll): void {
    if (!this.#polls.delete(poll)) return;
    poll.controller.abort(new DOMException("the poll was replaced", "AbortError"));
    for (const watch of poll.watches) {
      watch.poll = undefined;
      this.#pending.add(watch);
    }
    this.#schedule();
  }

  async #run(watches: readonly Watch[]): Promise<void> {
    const poll: Poll = { watches: new Set(watches), controller: new AbortController() };
    for (const watch of watches) watch.poll = poll;
    this.#polls.add(poll);
    const signal = anySignal([poll.controller.signal, this.#context.brokers.signal]);
    try {
      const { updates, isUnstarted } = await this.#send(
        watches.map(({ job }) => job),
        signal,
      );
      signal.throwIfAborted();
      for (const { index, job } of updates) {
        const watch = watches[index];
        if (watch !== undefined && poll.watches.delete(watch)) watch.resolve(job);
      }
      for (const watch of poll.watches) {
        if (!isUnstarted) watch.wasStarted = true;
        else if (watch.wasStarted && poll.watches.delete(watch)) watch.resolve(undefined);
      }
    } catch (error) {
      if (poll.controller.signal.aborted) return;
      for (const { reject } of poll.watches) reject(error);
      poll.watches.clear();
    }
    this.#end(poll);
  }

  /**
   * Sends a long poll for these jobs to the queue's coordinator, and retries transient failures until
   * it responds.
   */
  async #send(jobs: readonly AwaitedJob[], signal: AbortSignal, untilRead = false): Promise<AwaitJobsResponse> {
    const { brokers, ports } = this.#context;
    const request = { groupId: this.#groupId, jobs, maxWaitMs: awaitJobsMsMax, ...(untilRead && { untilRead }) };
    const what = `waiting for jobs of queue ${this.#groupId}`;
    const attempt = async () => {
      const [nodeId, address] = await this.#findCoordinator(what, signal);
      const own = new AbortController();
      this.#attempts.set(own, nodeId);
      let timer: Timer | undefined;
      const watch = () => {
        timer = ports.clock.setTimer(quietMs[untilRead ? "untilRead" : "untilEnd"], () => {
          watch();
          this.#lookUp(what).catch(failureOf);
        });
      };
      if (brokers.advertised.length > 1) watch();
      const either = anySignal([signal, own.signal]);
      const response = await withDeadline(ports.clock, awaitJobsMsMax + overdueMs, what, either, (within) =>
        brokers.poll(address, (connection) => connection.jobs.awaitJobs(request, within)),
      ).finally(() => {
        timer?.cancel();
        this.#attempts.delete(own);
      });
      if (response.coordinatorId !== nodeId) throw movedFrom(nodeId);
      this.#failures = 0;
      if (response.isUnstarted && response.updates.length === 0) this.#wait.retrying(unstarted);
      else this.#wait.end();
      return response;
    };
    const shouldRetry = (error: unknown) => {
      signal.throwIfAborted();
      if (!isTransient(error) || isTopicGone(error)) return false;
      this.#coordinatorId = undefined;
      this.#wait.retrying(error);
      this.#failures += 1;
      return true;
    };
    const backoff = { delayMs: () => this.#backoff.delayMs(this.#failures) };
    return retry(attempt, { clock: ports.clock, signal, backoff, shouldRetry });
  }

  async #findCoordinator(what: string, signal: AbortSignal): Promise<[NodeId, address: string]> {
    const { brokers } = this.#context;
    const nodeId = this.#coordinatorId ?? (await untilAborted(this.#lookUp(what), signal));
    if (brokers.addressOf(nodeId) === undefined) await brokers.describeCluster(what, signal);
    const address = brokers.addressOf(nodeId);
    if (address === undefined)
      throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `the address of broker ${nodeId} is unknown`);
    this.#coordinatorId = nodeId;
    return [nodeId, address];
  }

  /** Asks any broker for the coordinator, and ends the requests at another, which may hang. Callers share a request. */
  #lookUp(what: string): Promise<NodeId> {
    const request = { groupId: this.#groupId, jobs: [], maxWaitMs: 0 };
    this.#lookup ??= this.#context.brokers
      .lookUp(what, ({ jobs }, within) => jobs.awaitJobs(request, within))
      .then(({ coordinatorId }) => {
        for (const [attempt, nodeId] of this.#attempts) if (nodeId !== coordinatorId) attempt.abort(movedFrom(nodeId));
        return coordinatorId;
      })
      .finally(() => (this.#lookup = undefined));
    return this.#lookup;
  }
}

function movedFrom(nodeId: NodeId): ClusterError {
  return new ClusterError("NOT_COORDINATOR", `broker ${nodeId} no longer coordinates the queue`);
}

const unstarted = {
  code: "GROUP_ID_NOT_FOUND",
  message: "the queue does not exist, or does not read the job's topic; check its name, or start a worker",
};
