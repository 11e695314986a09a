// A client's queue workers, requests and delayed sends.

import { ClusterError, newWorkGroup, validateTopicName } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import { withDefaults } from "../../base/options/options.ts";
import { hasJobOptions, hasOwnJobOptions, type JobOptions } from "../../base/records/job-options.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { JobChecks } from "../../log/job-records/job-checks.ts";
import { prepareJobs } from "../../log/job-records/prepare-jobs.ts";
import { replyTopicOf } from "../../log/typed/topic.ts";
import { createReplyTopic, type Send, serveGroupOf } from "../request-reply/request-protocol.ts";
import { type RequestHandler, RequestServer, type ServeOptions } from "../request-reply/request-server.ts";
import { Requester } from "../request-reply/requester.ts";
import type { Settings } from "../settings/group-settings.ts";
import {
  type BatchWorkOptions,
  batchBounds,
  type JobHandler,
  type JobStream,
  type QueueRun,
  type WorkOptions,
} from "../settings/work-options.ts";
import type { BatchWork } from "../worker/batch-call.ts";
import { runHandlers } from "../worker/handler-lanes.ts";
import { JobLoop, loopConcurrency } from "../worker/job-loop.ts";
import { type QueueObjectWorker, QueueWorker } from "../worker/queue-worker.ts";
import { SuspectLock } from "../worker/suspect-lock.ts";

/**
 * The default settings of the request queue that `varve.serve` creates. Requests are locked only
 * briefly, so that if a server dies, another gets its requests before their callers time out.
 */
const newServeGroup: Settings = {
  "share.retry.backoff.ms": "100",
  "share.record.lock.duration.ms": "5000",
  "errors.deadletterqueue.topic.name": "",
};
const serveConcurrency = 16;

/**
 * Implements one client's `work`, `serve`, `request` and `delayed`, and tracks its open workers so that
 * closing the client can wait for them.
 */
export class Queues {
  readonly workers: Set<QueueWorker> = new Set();
  readonly requester: Requester;
  readonly #context: ClientContext;
  readonly #send: Send;
  readonly #checks: JobChecks;
  readonly #suspectLock = new SuspectLock();

  constructor(context: ClientContext, send: Send) {
    this.#context = context;
    this.#send = send;
    this.#checks = new JobChecks(context);
    this.requester = new Requester(context, send);
  }

  /**
   * Returns a copy of the record with its job options as headers.
   * @throws {ClusterError} if an option is invalid, or the cluster or topic cannot honour it.
   */
  async prepare(topic: string, record: ProducerRecord, options: JobOptions & CallOptions): Promise<ProducerRecord> {
    if (!hasJobOptions(options) && !hasOwnJobOptions(record))
      throw new ClusterError("INVALID_CONFIG", "give either delayMs or deliverAt, or another job option");
    const jobs = prepareJobs(this.#context, [record], options);
    await this.#checks.check(topic, jobs, options.signal);
    return jobs[0]!.record;
  }

  /**
   * Starts a worker that calls `handler` for each job. Without a handler, returns an async iterable of
   * jobs.
   * @throws {ClusterError} for invalid options.
   */
  work(
    topics: string | readonly string[],
    options: WorkOptions,
    handler: JobHandler | undefined,
    queueObject?: QueueObjectWorker,
  ): QueueRun | JobStream {
    if (typeof options !== "object" || options === null || (handler !== undefined && typeof handler !== "function"))
      throw new ClusterError(
        "INVALID_CONFIG",
        "work takes topics, options with a group, and optionally a handler function",
      );
    const shared = { ...this.#workDefaults, topics, queueObject };
    if (handler !== undefined) return runHandlers(new QueueWorker({ ...shared, options, isLoop: false }), handler);
    const { concurrency = loopConcurrency } = options;
    return new JobLoop(new QueueWorker({ ...shared, options: { ...options, concurrency }, isLoop: true }));
  }

  /**
   * Starts a worker that calls a handler for each batch of jobs.
   * @throws {ClusterError} for invalid options.
   */
  workBatches(
    topics: string | readonly string[],
    options: BatchWorkOptions,
    work: BatchWork,
    queueObject?: QueueObjectWorker,
  ): QueueRun {
    if (typeof work.handler !== "function")
      throw new ClusterError(
        "INVALID_CONFIG",
        "workBatches takes topics, options with a group, and a handler function",
      );
    const { batchSize } = withDefaults(batchBounds, options);
    const worker = new QueueWorker({ ...this.#workDefaults, topics, queueObject, options, batchSize, isLoop: false });
    return runHandlers(worker, work);
  }

  get #workDefaults() {
    return { context: this.#context, workers: this.workers, suspectLock: this.#suspectLock, newGroup: newWorkGroup };
  }

  /**
   * Starts a worker that replies to the requests in `topic`.
   * @throws {ClusterError} for invalid options.
   */
  serve(topic: string, handler: RequestHandler, options: ServeOptions): QueueRun {
    if (typeof topic !== "string" || typeof handler !== "function")
      throw new ClusterError("INVALID_CONFIG", "serve takes a topic, a handler function and optionally options");
    validateTopicName(replyTopicOf(topic));
    const context = this.#context;
    const { group = serveGroupOf(topic), concurrency = serveConcurrency } = options;
    const server = new RequestServer(context, topic, handler, options, this.#send);
    const worker = new QueueWorker({
      context,
      topics: topic,
      options: { ...options, group, concurrency },
      workers: this.workers,
      // A server must not pause while another worker isolates a job: that job may be waiting for its reply.
      suspectLock: new SuspectLock(),
      isLoop: false,
      newGroup: newServeGroup,
      prepare: (signal) => createReplyTopic(context, topic, "write", signal),
    });
    return runHandlers(worker, (job) => server.handle(job));
  }
}
