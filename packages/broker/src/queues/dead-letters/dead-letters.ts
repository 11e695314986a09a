// Copies a partition's dead jobs to the group's dead-letter topic, and only then finishes them.
// Each job's target is stored before its letter is sent, so an attempt after a crash or a timeout
// finds the letter there instead of writing a second one.

import {
  type DeadJob,
  deadLetterHeaders,
  hashText,
  hopsOf,
  type JobQueue,
  type LetterTarget,
} from "@varve/coordinators";
import { type TopicImage, topicByName } from "@varve/metadata";
import { ClusterError, deadLetterHopsMax, failureOf, type PartitionId } from "@varve/model";
import { BatchBuilder, decompressedBytesMax, type LogRecord, partitionForKey } from "@varve/record";
import { sleep, ThrottledLogger } from "@varve/runtime";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import { originPrefixOf } from "../reading/new-job-rules.ts";
import type { QueueSource } from "../reading/queue-source.ts";
import { groupsOn } from "../routing/queue-router.ts";

const batchJobsMax = 1_000;
const batchBytesTarget = 524_288;
const retryBackoffMs = 1_000;
const warningIntervalMs = 60_000;

/**
 * Writes the dead letters of one queue partition. It is *idle*, *writing*, or *backing off* after a
 * failure.
 *
 * Each dead job goes through three steps in order: its target partition is stored, its letter is
 * committed there, and the job is finished. Finishing it sooner could lose the job. Sending the letter
 * before storing the target could write a second letter after a crash.
 */
export class DeadLetters {
  /** The error message of the last attempt to write dead letters, or undefined if it succeeded. */
  failure: string | undefined;
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #jobs: JobQueue;
  readonly #source: QueueSource;
  readonly #commit: () => Promise<void>;
  /**
   * The jobs whose dead letters were too large even when compressed, by offset, with the size limit at
   * the time. They are not compressed again until that limit changes, since doing so on every retry would
   * be costly.
   */
  readonly #oversized = new Map<number, number>();
  #isRunning = false;
  /** The number of failed attempts to write dead letters since the last success. */
  #failures = 0;
  /** How many dead-letter partitions were tried since the last success. Each new attempt moves to the next one. */
  #triedPartitions = 0;
  readonly #warnings: ThrottledLogger;

  /**
   * Creates the dead-letter writer of one queue partition.
   * @param commit stores the queue's state and refreshes its settings.
   */
  constructor(
    context: QueueContext,
    place: QueuePlace,
    jobs: JobQueue,
    source: QueueSource,
    commit: () => Promise<void>,
  ) {
    this.#context = context;
    this.#place = place;
    const ports = { clock: context.broker.clock, logger: place.logger };
    this.#warnings = new ThrottledLogger(ports, { intervalMs: warningIntervalMs });
    this.#jobs = jobs;
    this.#source = source;
    this.#commit = commit;
  }

  /**
   * Starts writing dead letters in the background, until every permanently failed job has one, or the
   * queue is unloaded.
   */
  start(): void {
    if (this.#isRunning || this.#jobs.counts.dead === 0) return;
    this.#isRunning = true;
    this.#run().catch(failureOf);
  }

  async #run(): Promise<void> {
    for (;;) {
      // After a failure, jobs go one at a time, in case a single record is to blame.
      const dead = this.#jobs.dead.first(this.#failures > 0 ? 1 : batchJobsMax);
      this.#isRunning = dead.length > 0;
      // Stores what the last round finished, and keeps a deposed leader from writing dead letters.
      await this.#commit();
      if (dead.length === 0) return this.#oversized.clear();
      try {
        await this.#write(dead);
        this.#failures = 0;
        this.#triedPartitions = 0;
        this.failure = undefined;
      } catch (error) {
        this.#place.signal.throwIfAborted();
        this.#reportFailure(failureOf(error).message);
        this.#postpone(dead[0]!);
        await sleep(this.#context.broker.clock, retryBackoffMs, this.#place.signal);
      }
    }
  }

  /**
   * Moves a job whose dead letter failed to the back of the line, with the other jobs bound for the same
   * partition.
   */
  #postpone({ offset, target }: DeadJob): void {
    if (target !== undefined) {
      for (const other of this.#jobs.dead.first(batchJobsMax))
        if (other.target?.partition === target.partition) this.#jobs.dead.postpone(other.offset);
    }
    this.#jobs.dead.postpone(offset);
  }

  /**
   * Writes one batch of dead letters and finishes their jobs. A retry first checks which letters were
   * already written, and may return with jobs left for the next call. Without a dead-letter topic it
   * drops the jobs.
   */
  async #write(dead: readonly DeadJob[]): Promise<void> {
    const { broker, router } = this.#context;
    const { partition, signal } = this.#place;
    const name = this.#jobs.settings["errors.deadletterqueue.topic.name"];
    if (name === "") return this.#drop(dead);
    if (name === partition.topicName)
      throw new ClusterError("INVALID_CONFIG", `the queue reads its own dead-letter topic ${name}; set another one`);
    const topic = topicByName(broker.metadata.image, name);
    if (topic === undefined)
      throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `the dead-letter topic ${name} does not exist; create it`);
    const bytesMax = topic.config["max.message.bytes"];
    const topicHash = hashText(topic.topicId);
    const sentTo = ({ target }: DeadJob) => (target?.topicHash === topicHash ? target.partition : undefined);
    const earlierPartition = sentTo(dead[0]!);
    const alike = dead.filter((job) => sentTo(job) === earlierPartition);
    const { builder, offsets, keyPartition } = await this.#build(alike, topic);
    if (offsets.length === 0) return;
    const batch = builder.sizeBytes <= bytesMax ? builder.finish() : this.#compress(builder, offsets[0]!, bytesMax);
    // A letter that was never sent tries the next partition after a failure, in case this one is offline.
    const index =
      earlierPartition ?? keyPartition ?? (partition.id.partition + this.#triedPartitions++) % topic.partitions.size;
    const id = { topicId: topic.topicId, partition: index };
    const earlier = alike.filter(({ offset }) => offsets.includes(offset)).map(({ target }) => target?.searchFrom ?? 0);
    const searchFrom = earlierPartition === undefined ? await this.#chooseTarget(id, offsets) : Math.min(...earlier);
    const letters = { id, batch, searchFrom };
    const stored = await router.toLeader(id, signal, (peer, within) => peer.storeDeadLetters(letters, within));
    this.#finish(stored.jobOffsets);
    if (stored.searchedTo > searchFrom) this.#jobs.dead.setLetterTarget(offsets, targetOf(id, stored.searchedTo));
  }

  /**
   * Durably records that these jobs' dead letters go to the partition `id`.
   * @returns that partition's high watermark, from which a retry must search for the letters.
   */
  async #chooseTarget(id: PartitionId, offsets: readonly number[]): Promise<number> {
    const query = { id, batch: new Uint8Array(0), searchFrom: 0 };
    const { searchedTo } = await this.#context.router.toLeader(id, this.#place.signal, (peer, within) =>
      peer.storeDeadLetters(query, within),
    );
    this.#jobs.dead.setLetterTarget(offsets, targetOf(id, searchedTo));
    await this.#commit();
    return searchedTo;
  }

  #finish(offsets: readonly number[]): void {
    const jobs = offsets.filter((offset) => this.#jobs.dead.finish(offset, "deadLettered")).length;
    this.#context.metrics.jobs.add(jobs, { event: "dead-lettered" });
  }

  /**
   * Builds a batch of dead letters. It leaves out the jobs that would go round a loop of dead-letter topics again.
   * For a topic with a key index, all its keys belong in one partition, `keyPartition`.
   * @throws {ClusterError} INVALID_CONFIG if there are no others.
   */
  async #build(
    dead: readonly DeadJob[],
    topic: TopicImage,
  ): Promise<{ builder: BatchBuilder; offsets: number[]; keyPartition?: number | undefined }> {
    const { clock, compression } = this.#context.broker;
    const { groupId: group, partition, signal } = this.#place;
    const builder = new BatchBuilder(
      { bytesTarget: Math.min(batchBytesTarget, topic.config["max.message.bytes"]), bytesMax: decompressedBytesMax },
      compression,
    );
    const offsets: number[] = [];
    let nextQueues: readonly string[] | undefined;
    let keyPartition: number | undefined;
    for (const job of dead) {
      const record = await this.#recordOf(job.offset);
      if (record === undefined) continue;
      if (hopsOf(record.headers) >= deadLetterHopsMax) {
        nextQueues ??= await groupsOn(this.#context, topic.topicId, signal);
        if (nextQueues.length > 0) continue;
      }
      if (topic.config["key.index"] && record.key !== null) {
        const own = partitionForKey(record.key, topic.partitions.size);
        keyPartition ??= own;
        if (own !== keyPartition) continue;
      }
      const origin = { topic: partition.topicName, partition: partition.id.partition, group };
      const headers = deadLetterHeaders(record, {
        ...origin,
        originPrefix: originPrefixOf(partition.id),
        attempts: job.deliveryCount,
        error: job.cause,
        stack: job.stack,
      });
      if (this.#append(builder, clock.wallMs(), record, headers)) offsets.push(job.offset);
      else break;
    }
    if (offsets.length > 0 || !nextQueues?.length) return { builder, offsets, keyPartition };
    const problem = `a job has been through ${deadLetterHopsMax} dead-letter topics, and a queue reads ${topic.name} too`;
    throw new ClusterError("INVALID_CONFIG", `${problem}; set a dead-letter topic that no queue reads`);
  }

  /**
   * Compresses a single dead letter that exceeds `bytesMax`. Its job may have fitted its own topic only
   * compressed.
   * @throws {ClusterError} MESSAGE_TOO_LARGE if the letter is still too large.
   */
  #compress(builder: BatchBuilder, offset: number, bytesMax: number): Uint8Array {
    if (this.#oversized.get(offset) !== bytesMax) {
      const batch = builder.finish({ codec: "gzip" });
      if (batch.length <= bytesMax) return batch;
      this.#oversized.set(offset, bytesMax);
    }
    throw new ClusterError(
      "MESSAGE_TOO_LARGE",
      `the dead letter of offset ${offset} exceeds the dead-letter topic's max.message.bytes`,
    );
  }

  #append(
    builder: BatchBuilder,
    nowMs: number,
    record: LogRecord,
    headers: Parameters<BatchBuilder["append"]>[3],
  ): boolean {
    try {
      return builder.append(nowMs, record.key, record.value, headers);
    } catch (error) {
      const { code } = failureOf(error);
      throw new ClusterError(code, `the dead letter of offset ${record.offset} exceeds ${decompressedBytesMax} bytes`);
    }
  }

  /**
   * Reads the record of a job that is to be dead-lettered. Undefined if the job has left the queue, or
   * three reads did not find the record.
   */
  async #recordOf(offset: number): Promise<LogRecord | undefined> {
    for (let reads = 0; reads < 3 && this.#jobs.has(offset); reads += 1) {
      const record = this.#source.cached(offset);
      if (record !== undefined) return record;
      await this.#source.fetch(offset);
    }
    return undefined;
  }

  #drop(dead: readonly DeadJob[]): void {
    const reason = "the group has no dead-letter topic";
    const jobs = dead.filter(({ offset }) => this.#jobs.dead.finish(offset, "dropped")).length;
    this.#context.metrics.jobs.add(jobs, { event: "dropped" });
    this.#warnings.warn("dropped failed jobs", { jobs, offset: dead[0]!.offset, cause: dead[0]!.cause, reason });
  }

  #reportFailure(reason: string): void {
    this.#failures += 1;
    this.failure = reason;
    this.#context.metrics.deadLetterFailures.add(1);
    this.#warnings.warn("cannot store dead letters; their jobs wait", { jobs: this.#jobs.counts.dead, reason });
  }
}

function targetOf({ topicId, partition }: PartitionId, searchFrom: number): LetterTarget {
  return { topicHash: hashText(topicId), partition, searchFrom };
}
