// Implements `RestoreApi` on one broker. A copy runs in the background while a client polls it.

import {
  type ArchiveDescription,
  type ArchivedPartition,
  type ArchivedTopicPage,
  type ArchiveSource,
  type RestoreApi,
  type RestoreProgress,
  type RestoreRequest,
  restorePollMs,
} from "@varve/api";
import { ClusterError, partitionKey, type TopicId } from "@varve/model";
import { type Clock, type Logger, Semaphore, type Timer, untilAborted } from "@varve/runtime";
import type { BucketArchive } from "../archive/bucket-archive.ts";
import { ArchiveBrowser } from "./archive-browser.ts";
import { concurrentSegments, PartitionCopy } from "./partition-copy.ts";

export interface RestoreTarget {
  readonly topicName: string;
  readonly partitionCount: number;
  readonly config: Readonly<Record<string, string>>;
  readonly isRestoring: boolean;
}

export interface RestorerOptions {
  readonly archive: BucketArchive;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Looks a topic up in the broker's metadata. */
  targetOf(topicId: TopicId): RestoreTarget | undefined;
  readonly closed: AbortSignal;
}

interface Job {
  readonly copy: PartitionCopy;
  readonly result: Promise<ArchivedPartition>;
  readonly stop: AbortController;
  expiry: Timer | undefined;
}

/** A partition's restore is stopped this long after the client's last poll of it began. */
const abandonedMs = 4 * restorePollMs;
export const restoreJobsMax = 32;

export class Restorer implements RestoreApi {
  readonly #options: RestorerOptions;
  readonly #browser: ArchiveBrowser;
  readonly #slots = new Semaphore(concurrentSegments);
  readonly #jobs = new Map<string, Job>();

  constructor(options: RestorerOptions) {
    this.#options = options;
    this.#browser = new ArchiveBrowser(options.archive.restoreClient);
    options.closed.addEventListener("abort", () => {
      for (const [key, job] of this.#jobs) this.#end(key, job);
    });
  }

  listArchivedTopics(after: string, signal: AbortSignal): Promise<ArchivedTopicPage> {
    return this.#browser.list(after, signal);
  }

  describeArchivedTopic(
    source: ArchiveSource,
    fromPartition: number,
    signal: AbortSignal,
  ): Promise<ArchiveDescription> {
    return this.#browser.describe(source, fromPartition, signal);
  }

  async restorePartition(request: RestoreRequest, signal: AbortSignal): Promise<RestoreProgress> {
    const { clock, targetOf, closed } = this.#options;
    const { id, source, allowGaps } = request;
    if (closed.aborted) throw stoppedError();
    const target = targetOf(id.topicId);
    if (target === undefined) throw new ClusterError("UNKNOWN_TOPIC_ID", `no topic has the id ${id.topicId}`);
    if (!target.isRestoring || id.partition < 0 || id.partition >= target.partitionCount)
      throw new ClusterError("INVALID_REQUEST", `${target.topicName}-${id.partition} is not being restored`);
    const key = [partitionKey(id), source.clusterId, source.topicId, allowGaps].join("/");
    const job = this.#jobs.get(key) ?? this.#start(request, target);
    this.#jobs.set(key, job);
    job.expiry?.cancel();
    job.expiry = clock.setTimer(abandonedMs, () => this.#end(key, job));
    let timer: Timer | undefined;
    const timedOut = new Promise<undefined>((resolve) => {
      timer = clock.setTimer(restorePollMs, () => resolve(undefined));
    });
    try {
      const restored = await untilAborted(Promise.race([job.result, timedOut]), signal);
      if (restored !== undefined) this.#end(key, job);
      return { copiedBytes: restored?.bytes ?? job.copy.copiedBytes, restored };
    } catch (error) {
      if (!signal.aborted) this.#end(key, job);
      throw error;
    } finally {
      timer?.cancel();
    }
  }

  #start(request: RestoreRequest, { topicName, partitionCount, config }: RestoreTarget): Job {
    const { archive, clock } = this.#options;
    if (this.#jobs.size >= restoreJobsMax)
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `this broker is already restoring ${restoreJobsMax} partitions`,
      );
    const stop = new AbortController();
    const topic = { topicName, partitionCount, config, writtenAtMs: clock.wallMs() };
    const browser = this.#browser;
    const copy = new PartitionCopy({ archive, browser, slots: this.#slots, request, topic, signal: stop.signal });
    const result = copy.run();
    const cleanUp = () => this.#removeIfDeleted(request.id.topicId, topicName);
    void result.then(cleanUp, cleanUp);
    return { copy, result, stop, expiry: undefined };
  }

  #end(key: string, job: Job): void {
    job.expiry?.cancel();
    job.stop.abort(stoppedError());
    if (this.#jobs.get(key) === job) this.#jobs.delete(key);
  }

  /**
   * Deletes the objects that a restore has copied, if their topic no longer exists. The topic's own deletion may
   * have run before the restore's last put.
   */
  async #removeIfDeleted(topicId: TopicId, topic: string): Promise<void> {
    const { archive, logger, targetOf, closed } = this.#options;
    if (closed.aborted || targetOf(topicId) !== undefined) return;
    const remove = () => archive.deleteTopic(topicId, closed);
    await archive.restoreClient.outlastOutage(remove, closed).catch((error: Error) => {
      logger.warn("objects of an abandoned restore remain", { topic, prefix: archive.layout.topic(topicId), error });
    });
  }
}

function stoppedError(): ClusterError {
  return new ClusterError("REQUEST_TIMED_OUT", "the copy was stopped; repeat the restore to continue it");
}
