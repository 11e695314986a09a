// Reconciles the partitions of one session with its assignment. A revoked partition is drained and
// committed before a heartbeat acks the revocation; the other partitions keep flowing meanwhile.

import { type AssignedTopic, type MemberSettings, sinkOffsetMetadata } from "@varve/api";
import { ClusterError, type PartitionId, partitionKey } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import { ProcessingTimeoutError } from "../../base/errors/errors.ts";
import { withDeadline, withGrace } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import type { Place } from "../consumer/locator.ts";
import type { PartitionReader, ReadEnd } from "../consumer/partition-reader.ts";
import type { Resolved } from "../consumer/places.ts";
import { RepairFilter } from "../consumer/repair-filter.ts";
import { Committer } from "./committer.ts";
import type { GroupConsumerOptions, GroupTimeouts } from "./group-options.ts";
import { OwnedPartition, toTopicPartitions } from "./owned-partition.ts";
import { Session } from "./session.ts";
import { findStartPositions } from "./start-positions.ts";

/**
 * When a partition is revoked just after its assignment, how long the member waits for its start offset to be
 * looked up and committed. Otherwise the next owner would resolve "latest" again, and skip records.
 */
const startGraceMs = 2_000;
const changes = { onAssigned: "assigned", onRevoked: "revoked", onLost: "lost" } as const;
/** How long a closing member retries its final commit. Outlasts a coordinator failover. */
const finalCommitMs = 10_000;

/**
 * The parts of a consumer group member that `Ownership` uses to track its assigned partitions. The member outlives
 * each `Ownership`, which covers one session (one member id).
 */
export interface OwnershipHost {
  readonly context: ClientContext;
  readonly options: Resolved<GroupConsumerOptions>;
  readonly settings: MemberSettings;
  readonly deadLetterTopic: string | undefined;
  readonly timeouts: GroupTimeouts;
  readonly reader: PartitionReader;
  readonly extension:
    | { readonly ownTopics: readonly string[]; readonly wholeTopics: readonly string[]; startMetadata(): string }
    | undefined;
  /** Whether newly assigned partitions start paused. */
  readonly isPaused: boolean;
  readonly closing: AbortSignal;
  /** Aborts when a closing or failed member stops waiting for the records and callbacks in progress. */
  readonly abandoned: AbortSignal;
  /** Called when the start position of every assigned partition is known. */
  assignmentStarted(): void;
  /** Runs an application callback. An error closes the member. */
  notify(callback: () => unknown): Promise<void>;
  fail(error: unknown): void;
  abandon(error: unknown): void;
}

export class Ownership {
  readonly session: Session;
  readonly committer: Committer;
  readonly #host: OwnershipHost;
  /**
   * The partitions that the member owns in this session, including revoked ones whose final commit is pending.
   * Keyed by topic id and partition.
   */
  readonly #held = new Map<string, OwnedPartition>();
  #target = new Map<string, { readonly id: PartitionId; readonly topic: AssignedTopic }>();
  readonly #byName = new Map<string, OwnedPartition>();
  /** The partitions that were passed to `onAssigned`, but not yet to `onRevoked` or `onLost`. */
  readonly #announced = new Set<OwnedPartition>();
  readonly #releases = new Set<Promise<void>>();
  #isStopped = false;

  /** Starts a new group session, which joins the group, and tracks the partitions assigned in it. */
  constructor(host: OwnershipHost) {
    const { context, options, settings, timeouts } = host;
    this.#host = host;
    this.session = new Session(context, options.group, settings, {
      deadLetterTopic: host.deadLetterTopic,
      owned: () => toTopicPartitions([...this.#held.values(), ...this.#target.values()].map(({ id }) => id)),
      assigned: (topics) => this.#assigned(topics),
    });
    this.committer = new Committer(
      context.ports.clock,
      this.session,
      timeouts.commitIntervalMs,
      (offsets, member) => void host.notify(() => options.onCommitted?.(offsets, member)),
      options.positionsIn && sinkOffsetMetadata,
    );
    this.session.signal.addEventListener("abort", () => this.#lost(), { once: true });
    this.session.heartbeat();
  }

  /**
   * The partitions for which the member may still commit offsets: the assigned ones, and revoked ones that are not
   * released yet.
   */
  get partitions(): readonly OwnedPartition[] {
    return [...this.#byName.values()];
  }

  get({ topic, partition }: TopicPartition): OwnedPartition | undefined {
    return this.#byName.get(`${topic}-${partition}`);
  }

  /**
   * Stops delivering records at once. Resolves when the records in progress are finished, and every partition's
   * final offset is committed.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#release(this.#active);
    while (this.#releases.size > 0) await Promise.all(this.#releases);
  }

  async seek(partition: OwnedPartition, place: Place): Promise<void> {
    const { position } = partition;
    if (position === undefined) {
      partition.pendingSeek = place;
      return;
    }
    const seekCount = ++partition.seekCount;
    if (partition.state !== "active") return;
    const seeking = this.#host.reader.seek(position, place);
    // A seek to an offset takes effect at once, also if the caller does not await it.
    if (position.state === "locating") await seeking;
    if (partition.state !== "active" || partition.seekCount !== seekCount) return;
    partition.advance(position.next, undefined);
    if (this.#host.options.commit !== "manual") partition.storeProgress();
  }

  /**
   * Whether the member has read all its partitions up to the `until` option's position. False while the
   * coordinator still plans to move further partitions to this member.
   */
  async hasReachedEnd(): Promise<boolean> {
    const { groupId, identity } = this.session;
    const isAtEnd = () => this.partitions.every((partition) => partition.isAtEnd);
    if (identity.memberEpoch <= 0 || !isAtEnd()) return false;
    const { members } = await this.session.call("describing the group", (groups, signal) =>
      groups.describeGroup(groupId, signal),
    );
    const target = members.find(({ memberId }) => memberId === identity.memberId)?.target;
    const isHeld = ({ topicId, partitions }: AssignedTopic) =>
      partitions.every((partition) => this.#held.has(partitionKey({ topicId, partition })));
    return target?.every(isHeld) === true && isAtEnd();
  }

  get #active(): readonly OwnedPartition[] {
    return [...this.#held.values()].filter(({ state }) => state === "active");
  }

  #assigned(topics: readonly AssignedTopic[]): void {
    this.#target = new Map();
    for (const topic of topics.filter(({ topicName }) => topicName !== "")) {
      for (const partition of topic.partitions) {
        const id = { topicId: topic.topicId, partition };
        this.#target.set(partitionKey(id), { id, topic });
      }
    }
    const revoked = this.#active.filter(({ id }) => !this.#target.has(partitionKey(id)));
    this.#release(revoked);
    for (const partition of revoked) partition.abort(new DOMException(`${partition.name} was revoked`, "AbortError"));
    this.#acquire();
    void Promise.all(this.partitions.map(({ started }) => started)).then(() => {
      if (!this.#isStopped) this.#host.assignmentStarted();
    });
  }

  #acquire(): void {
    if (this.#isStopped) return;
    const added: OwnedPartition[] = [];
    for (const [key, { id, topic }] of this.#target) {
      // A partition of a recreated topic waits until its namesake is released.
      if (this.#held.has(key) || this.get({ topic: topic.topicName, partition: id.partition })) continue;
      const isWhole =
        id.partition >= topic.firstAddedPartition ||
        this.#host.extension?.wholeTopics.includes(topic.topicName) === true;
      const partition = new OwnedPartition(id, topic.topicName, isWhole, (owned) => this.committer.queue(owned));
      partition.isPaused = this.#host.isPaused;
      partition.beginWork();
      this.#held.set(key, partition);
      this.#byName.set(partition.name, partition);
      this.#announced.add(partition);
      added.push(partition);
    }
    if (added.length === 0) return;
    const started = this.#start(added).catch((error: unknown) => {
      if (!this.session.signal.aborted) this.#host.fail(error);
    });
    for (const partition of added) partition.started = started;
  }

  async #start(partitions: readonly OwnedPartition[]): Promise<void> {
    const { context, options } = this.#host;
    await this.#callBack("onAssigned", partitions);
    for (const partition of partitions) partition.endWork();
    const located = (partition: OwnedPartition, end: ReadEnd) =>
      this.#read(partition, this.#host.extension?.ownTopics.includes(partition.topic) ? undefined : end);
    const metadata = this.#host.extension?.startMetadata() ?? "";
    await findStartPositions(
      { context, options, session: this.session, committer: this.committer, metadata, located },
      partitions,
    );
  }

  #read(partition: OwnedPartition, end: ReadEnd): void {
    if (partition.state !== "active") return;
    const { reader } = this.#host;
    const { id, topic, next, leaderEpoch, pendingSeek } = partition;
    partition.position = reader.add({ ...id, topic, offset: next!, leaderEpoch, end });
    if (partition.repair !== undefined && pendingSeek === undefined)
      partition.position.repair = new RepairFilter(partition.repair);
    // An idle or stuck sink commits nothing else that would mark its group.
    if (this.#host.options.positionsIn !== undefined && partition.startMetadata !== sinkOffsetMetadata)
      partition.store({ offset: next!, leaderEpoch, metadata: sinkOffsetMetadata });
    if (partition.isPaused) reader.pause(partition.position);
    if (pendingSeek === undefined) return;
    this.seek(partition, pendingSeek).catch((error: unknown) => {
      if (partition.state === "active") this.#host.fail(error);
    });
  }

  #release(partitions: readonly OwnedPartition[]): void {
    if (partitions.length === 0) return;
    for (const partition of partitions) {
      partition.state = "draining";
      if (partition.position !== undefined) this.#host.reader.remove(partition.position);
    }
    this.#track(this.#drainAndCommit(partitions));
  }

  async #drainAndCommit(partitions: readonly OwnedPartition[]): Promise<void> {
    const { abandoned, closing, context, options } = this.#host;
    const { clock } = context.ports;
    await untilAborted(Promise.all(partitions.map((partition) => partition.idle())), abandoned).catch(() => {});
    // Members that start together must not move "latest" forward by passing partitions around.
    const started = Promise.all(
      partitions.filter(({ next }) => next === undefined).map((partition) => partition.started),
    );
    await withDeadline(clock, startGraceMs, "starting", abandoned, (signal) => untilAborted(started, signal)).catch(
      () => {},
    );
    await this.#callBack(
      "onRevoked",
      partitions.filter((partition) => this.#announced.delete(partition)),
    );
    for (const partition of partitions) {
      // Hands back the records that were committed ahead but not delivered.
      if (options.commit === "before") partition.storeProgress();
      partition.state = "released";
      partition.abort(new ClusterError("INVALID_REQUEST", `${partition.name} is no longer assigned to this consumer`));
      this.#byName.delete(partition.name);
    }
    try {
      await withGrace(clock, closing, finalCommitMs, `the final commit of group ${options.group}`, () =>
        this.committer.flush(),
      );
    } catch (error) {
      if (closing.aborted) this.#host.fail(error);
    }
    for (const { id } of partitions) this.#held.delete(partitionKey(id));
    this.#acquire();
    if (!this.#isStopped) this.session.heartbeat();
  }

  #lost(): void {
    void this.stop();
    const lost = [...this.#announced];
    this.#announced.clear();
    for (const partition of this.#held.values()) partition.abort(this.session.signal.reason);
    this.#track(this.#callBack("onLost", lost));
  }

  #track(release: Promise<void>): void {
    this.#releases.add(release);
    void release.finally(() => this.#releases.delete(release));
  }

  async #callBack(name: "onAssigned" | "onRevoked" | "onLost", partitions: readonly OwnedPartition[]): Promise<void> {
    const host = this.#host;
    const callback = host.options[name];
    host.context.log.partitions(changes[name], host.options.group, partitions);
    if (callback === undefined || partitions.length === 0) return;
    const { processingTimeoutMs } = host.timeouts;
    const timer = host.context.ports.clock.setTimer(processingTimeoutMs, () =>
      host.abandon(new ProcessingTimeoutError(name, processingTimeoutMs)),
    );
    const named = partitions.map(({ topic, partition }) => ({ topic, partition }));
    await untilAborted(
      host.notify(() => callback(named, this.session.identity)),
      host.abandoned,
    ).catch(() => {});
    timer.cancel();
  }
}
