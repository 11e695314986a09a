// What a supervisor has last seen of both clusters, and the status that follows from it.

import {
  type CopyReport,
  type MirroredTopicStatus,
  type MirrorStatus,
  mirrorStatusNotesMax,
  mirrorStatusTopicsMax,
  type SourceCluster,
  type SourceTopic,
} from "@varve/api";
import { mirroredTopics, staleCopies, type TopicImage, tornRangeOf } from "@varve/metadata";
import { failureOf, type PartitionId, partitionKey, type TopicId } from "@varve/model";
import { abridge, type MirrorContext } from "../context.ts";
import type { Measurement } from "./cut.ts";
import type { SchemaImport } from "./schemas.ts";

/**
 * How long one of a mirror's tasks, such as reading the source's groups, must keep failing before that
 * is logged. It is longer than a leader election in either cluster, so that an election logs nothing.
 */
const lastingMs = 10_000;
/** When a mirror is further behind than this, its status reports what it is waiting for. */
const slowCutMs = 30_000;

interface Ends {
  readonly topicId: TopicId;
  source: number;
  local: number;
}

export class Observations {
  cluster: SourceCluster | undefined;
  /** The source's topics that the mirror selects. */
  topics: readonly SourceTopic[] = [];
  readonly #context: MirrorContext;
  readonly #startMs: number;
  /** The current failures, by activity, such as "reading groups". */
  readonly #problems = new Map<string, { readonly message: string; readonly sinceMs: number; isLogged: boolean }>();
  /**
   * By topic name: why the local copy cannot be created, or updated to match the source's metadata.
   */
  #unfollowed: ReadonlyMap<string, string> = new Map();
  /** By topic name: why the topic's end offsets could not be read from the source. */
  #unmeasured: ReadonlyMap<string, string> = new Map();
  /**
   * The last known end offsets in both clusters, by `partitionKey`. Kept during an outage, so that
   * lag is still reported.
   */
  readonly #ends = new Map<string, Ends>();
  #reports: ReadonlyMap<string, CopyReport> = new Map();
  #applied: { readonly takenMs: number; readonly groupCount: number } | undefined;
  #aclWarnings: readonly string[] = [];

  constructor(context: MirrorContext) {
    this.#context = context;
    this.#startMs = this.#nowMs;
  }

  /**
   * Runs `work`, and records its failure or success under `activity` for the mirror's status,
   * instead of throwing.
   */
  async attempt(activity: string, work: () => Promise<void>): Promise<void> {
    const failure = await work().catch(failureOf);
    this.#context.signal.throwIfAborted();
    this.note(activity, failure?.message);
  }

  note(activity: string, message: string | undefined): void {
    const { logger } = this.#context.ports;
    const before = this.#problems.get(activity);
    if (message === undefined) {
      if (before?.isLogged) logger.info("a mirror works again", { activity });
      this.#problems.delete(activity);
      return;
    }
    const sinceMs = before?.sinceMs ?? this.#nowMs;
    const isLogged = this.#nowMs - sinceMs >= lastingMs;
    if (isLogged && !before?.isLogged) logger.warn("a mirror keeps failing; retrying", { activity, reason: message });
    this.#problems.set(activity, { message, sinceMs, isLogged });
  }

  noteTopics(cluster: SourceCluster, topics: readonly SourceTopic[], problems: ReadonlyMap<string, string>): void {
    [this.cluster, this.topics, this.#unfollowed] = [cluster, topics, problems];
  }

  noteEnds(measured: readonly Measurement[]): void {
    this.#unmeasured = new Map(measured.flatMap(({ problems }) => [...problems]));
    for (const { id, endOffset } of measured.flatMap(({ ends }) => ends)) this.#endsOf(id).source = endOffset;
    const { topics } = this.#context.host.metadata.image;
    for (const [key, { topicId }] of this.#ends) if (!topics.has(topicId)) this.#ends.delete(key);
  }

  noteReports(reports: readonly CopyReport[]): ReadonlyMap<string, CopyReport> {
    this.#reports = new Map(reports.map((report) => [partitionKey(report.id), report]));
    for (const { id, endOffset } of reports) this.#endsOf(id).local = endOffset;
    return this.#reports;
  }

  noteApplied(takenMs: number, groupCount: number): void {
    this.#applied = { takenMs, groupCount };
  }

  noteAclWarnings(warnings: readonly string[]): void {
    this.#aclWarnings = warnings;
  }

  /**
   * Whether the source cluster has topics that the mirror does not copy. If so, applications may still
   * use the source after the mirrored topics have failed over. Topics whose names start with `_` are
   * taken to be internal, and are ignored.
   */
  get hasUncopiedTopics(): boolean {
    const copied = new Set(this.topics.map(({ name }) => name));
    return this.cluster?.topics.some(({ name }) => !copied.has(name) && !name.startsWith("_")) ?? true;
  }

  /**
   * Why a failover, which makes the mirrored topics writable, is not possible without `force`: a failure, a paused
   * topic, or a topic that may have missed a tombstone. Undefined if there is no such reason.
   */
  get obstacle(): string | undefined {
    const [failing] = this.#problems;
    if (failing !== undefined) return `${failing[0]}: ${failing[1].message}`;
    const topic = this.#topicStatuses().find(({ state }) => state === "paused" || state === "failing");
    return topic ? `topic ${topic.name} is ${topic.state}: ${topic.problem}` : staleWarnings(this.#context)[0];
  }

  /**
   * The names of the mirrored topics that may have missed a tombstone, and so may hold keys that the
   * source has deleted.
   */
  get staleTopics(): string[] {
    return staleCopies(this.#context.host.metadata.image, this.#context.mirror.name).map(({ name }) => name);
  }

  get hasLastingProblem(): boolean {
    return [...this.#problems.values()].some(({ isLogged }) => isLogged);
  }

  isFailing(activity: string): boolean {
    return this.#problems.has(activity);
  }

  isUnfollowed(topicName: string): boolean {
    return this.#unfollowed.has(topicName);
  }

  /**
   * The mirror's lag in time: the age of the newest state of the source that is fully copied. Until
   * there is one, the time since this broker began to coordinate the mirror.
   */
  get behindMs(): number {
    return this.#nowMs - (this.#applied?.takenMs ?? this.#startMs);
  }

  status(waitsFor: string, schemas: SchemaImport | undefined, groupWarnings: readonly string[]): MirrorStatus {
    const {
      name,
      from,
      topics: topicPattern,
      isStandby,
      promoting: isPromoting,
      paused: isPaused,
    } = this.#context.mirror;
    const topics = this.#topicStatuses();
    const problems = Array.from(this.#problems, ([activity, { message }]) => `${activity}: ${message}`);
    if (problems.length === 0 && this.behindMs > slowCutMs && (isPromoting || !isPaused))
      problems.push(isPromoting ? waitsFor : `offsets and queues wait for the records: ${waitsFor}`);
    const rank = ({ state }: MirroredTopicStatus) => ["paused", "failing", "ended", "copying"].indexOf(state);
    return {
      name,
      from,
      topicPattern,
      isStandby,
      isPromoting,
      isPaused,
      lag: topics.reduce((sum, { lag }) => sum + lag, 0),
      behindMs: this.#applied && Math.round(this.behindMs),
      topicCount: topics.length,
      groupCount: this.#applied?.groupCount ?? 0,
      topics: topics
        .sort((one, other) => rank(one) - rank(other) || other.lag - one.lag || (one.name < other.name ? -1 : 1))
        .slice(0, mirrorStatusTopicsMax),
      problems,
      warnings: abridge(
        [
          ...staleWarnings(this.#context),
          ...this.#tornWarnings(),
          ...groupWarnings,
          ...(schemas?.warnings ?? []),
          ...this.#aclWarnings,
        ],
        mirrorStatusNotesMax,
      ),
      missingSchemas: abridge(schemas?.missing ?? [], mirrorStatusNotesMax),
    };
  }

  get #nowMs(): number {
    return this.#context.ports.clock.monotonicMs();
  }

  /**
   * Returns a warning for each partition that a forced failover would truncate now. Such a partition
   * is partway through copying offsets that the source had compacted, so some keys may lack a value.
   * If a leader has not reported its progress, it is assumed not to have passed those offsets.
   */
  #tornWarnings(): string[] {
    const { image } = this.#context.host.metadata;
    return mirroredTopics(image, this.#context.mirror.name).flatMap(({ topicId, name, partitions }) =>
      [...partitions.keys()].flatMap((partition) => {
        const id = { topicId, partition };
        const range = tornRangeOf(image, id);
        if (range === undefined || (this.#reports.get(partitionKey(id))?.endOffset ?? 0) >= range.endOffset) return [];
        const effect = range.startOffset === 0 ? "empty it" : `take it back to offset ${range.startOffset}`;
        return `${name}-${partition} is catching up with a compaction; a forced promotion would ${effect}`;
      }),
    );
  }

  #endsOf(id: PartitionId): Ends {
    const key = partitionKey(id);
    if (!this.#ends.has(key)) this.#ends.set(key, { topicId: id.topicId, source: 0, local: 0 });
    return this.#ends.get(key)!;
  }

  #topicStatuses(): MirroredTopicStatus[] {
    const { host, mirror } = this.#context;
    const sources = new Map(this.topics.map((topic) => [topic.name, topic]));
    const copies = mirroredTopics(host.metadata.image, mirror.name).map((topic) => {
      const source = sources.get(topic.name);
      sources.delete(topic.name);
      return this.#statusOf(topic, source);
    });
    const missing = Array.from(sources.values(), ({ name, partitions }): MirroredTopicStatus => {
      const problem = this.#unfollowed.get(name) ?? "it is being created";
      return { name, partitionCount: partitions.length, lag: 0, state: "failing", problem };
    });
    return [...copies, ...missing];
  }

  #statusOf({ topicId, name, config, partitions }: TopicImage, source: SourceTopic | undefined): MirroredTopicStatus {
    const keys = Array.from(partitions.keys(), (partition) => partitionKey({ topicId, partition }));
    const lag = keys.reduce((sum, key) => {
      const { source: end = 0, local = 0 } = this.#ends.get(key) ?? {};
      return sum + Math.max(0, end - local);
    }, 0);
    const status = (state: MirroredTopicStatus["state"], problem: string) => ({
      name,
      partitionCount: keys.length,
      lag,
      state,
      problem,
    });
    if (config["mirror.paused"] !== "") return status("paused", config["mirror.paused"]);
    if (source === undefined && this.cluster !== undefined && !this.#unfollowed.has(name))
      return {
        ...status("ended", "the source has deleted it; this copy is kept"),
        lag: 0,
      };
    if (source !== undefined && source.topicId !== config["mirror.source.id"])
      return status(
        "paused",
        "it was recreated in the source; save what you need, and delete the topic here to copy the new one",
      );
    const at = keys.findIndex((key) => this.#reports.get(key)?.problem);
    const problem =
      this.#unfollowed.get(name) ??
      (at < 0 ? this.#unmeasured.get(name) : `partition ${at}: ${this.#reports.get(keys[at]!)!.problem}`);
    return status(problem === undefined ? "copying" : "failing", problem ?? "");
  }
}

/**
 * Returns a warning for each mirrored topic that may have missed a tombstone, and so may hold deleted
 * keys. The remedy is to delete the topic and copy it again. That is left to the operator, since the
 * data would be lost if the source failed in between.
 */
export function staleWarnings({ host, mirror }: MirrorContext): string[] {
  const problem = "may hold keys that the source has deleted, since it was behind for longer than delete.retention.ms";
  const remedy = `back up ${mirror.isStandby ? "the source" : "this cluster"}, and then delete the topic here to copy it again`;
  return staleCopies(host.metadata.image, mirror.name).map(
    ({ name }) => `${name} ${problem}; ${remedy}; if this recurs, raise that setting in the source`,
  );
}
