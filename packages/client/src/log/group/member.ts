// The lifetime of a group member: one session after another until it closes or fails. A group
// consumer's loop and `run` both take their batches from here.

import type { MemberSettings } from "@varve/api";
import { ClusterError } from "@varve/model";
import { anySignal, Backoff, sleep, type Timer, turn, untilAborted } from "@varve/runtime";
import { ProcessingTimeoutError } from "../../base/errors/errors.ts";
import { groupBounds, withDefaults } from "../../base/options/options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { withGrace } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { OwnWaits } from "../../connection/waits/wait-reporter.ts";
import type { ConsumedBatch } from "../consumer/consumed-batch.ts";
import { retryIndefinitely } from "../consumer/locator.ts";
import { PartitionReader } from "../consumer/partition-reader.ts";
import { type Resolved, resolveRange } from "../consumer/places.ts";
import type { GroupControl } from "../consumer/position-recovery.ts";
import { FirstOffsets } from "./first-offsets.ts";
import { type GroupConsumerOptions, type GroupTimeouts, memberSettings, type Subscription } from "./group-options.ts";
import { GrowthProgress } from "./growth-progress.ts";
import type { OwnedPartition } from "./owned-partition.ts";
import { Ownership, type OwnershipHost } from "./ownership.ts";
import { isFencing } from "./session.ts";

/**
 * How long a closing group member tries to tell the coordinator that it leaves. If that fails, the coordinator
 * removes the member because its connection has closed.
 */
const leaveMs = 2_000;
/** Delivery yields to the event loop this often, so synchronous handlers do not starve heartbeats. */
const yieldIntervalMs = 10;
/** How often a member with an `until` position checks whether it is done. */
const endCheckMs = 50;

export interface AssignedBatch {
  readonly batch: ConsumedBatch;
  readonly partition: OwnedPartition;
}

/**
 * The hooks by which a stateful pipeline changes what its consumer group member subscribes to, and where it starts
 * and ends.
 */
export interface MemberExtension {
  /**
   * The pipeline's internal topics that the member reads besides the application's, such as the repartition topic.
   * They are created before the member joins, and the `until` option does not apply to them.
   */
  readonly ownTopics: readonly string[];
  /**
   * An internal topic whose partition 0 serves as a lock. If set, only the member that is assigned that partition
   * subscribes to the input topics, and so gets all their partitions.
   */
  readonly lockTopic: string | undefined;
  /** The topics in which a moved key waits for its former partition. In the others it could block a merge by time. */
  readonly keyOrderedTopics: readonly string[];
  /** Topics that start at their oldest record, whatever `from` says. */
  readonly wholeTopics: readonly string[];
  /**
   * Returns the metadata for the first offset commit in a partition where the group has no offset yet. Called only
   * after the pipeline's topics are set up.
   */
  startMetadata(): string;
  /** Whether the member has reached `until`, and no work remains. */
  hasReachedEnd(): Promise<boolean>;
}

/**
 * The setup step, hooks and dead-letter topic with which `varve.run` or a pipeline extends a plain consumer group
 * member.
 */
export interface MemberRole {
  readonly isPipeline?: boolean;
  /**
   * A setup step, such as creating topics, that runs before the member joins its group. It is repeated after a
   * transient error.
   */
  readonly prepare?: (signal: AbortSignal) => Promise<void>;
  readonly extension?: MemberExtension | undefined;
  /** Where failed records go. The cluster keeps the name, so that operators can find them. */
  readonly deadLetterTopic?: string | undefined;
}

export class Member implements OwnershipHost {
  readonly context: ClientContext;
  readonly options: Resolved<GroupConsumerOptions>;
  readonly settings: MemberSettings;
  readonly deadLetterTopic: string | undefined;
  readonly timeouts: GroupTimeouts;
  readonly reader: PartitionReader;
  readonly extension: MemberExtension | undefined;
  /** Tells the cluster which records the member is stuck on. */
  readonly waits: OwnWaits;
  /** Settles after the member has left. Rejects with its first failure. */
  readonly closed: Promise<void>;
  /** The partitions that the member owns in its current session. */
  ownership: Ownership | undefined;
  isPaused = false;
  /**
   * The monotonic time from which the member must yield to the event loop before it delivers the next record, so
   * that synchronous handlers do not starve heartbeats.
   */
  yieldAtMs = 0;
  readonly #allTopics: readonly string[];
  readonly #closing = new AbortController();
  readonly #abandoned = new AbortController();
  readonly #ready = Promise.withResolvers<void>();
  /** Resolves with the metadata of the group's first offsets, once the member's setup step has run. */
  readonly #prepared = Promise.withResolvers<string>();
  readonly #firstOffsets: FirstOffsets | undefined;
  #failure: { readonly error: unknown } | undefined;
  #yielding: Promise<void> | undefined;
  #closeTimer: Timer | undefined;

  /**
   * Validates the options and starts joining the group.
   * @param members The client's open members. This one is among them until it has closed.
   * @throws {ClusterError} For invalid options.
   */
  constructor(
    context: ClientContext,
    topics: Subscription,
    options: GroupConsumerOptions,
    members: Set<Member>,
    { prepare, extension, deadLetterTopic, isPipeline }: MemberRole = {},
  ) {
    this.deadLetterTopic = deadLetterTopic;
    this.context = context;
    this.extension = extension;
    this.options = resolveRange(context, options);
    this.timeouts = withDefaults(groupBounds, options);
    const settings = memberSettings(topics, options, this.timeouts);
    this.#allTopics = [...settings.topicNames, ...(extension?.ownTopics ?? [])];
    this.settings = { ...settings, topicNames: extension?.lockTopic ? extension.ownTopics : this.#allTopics };
    const control: GroupControl = {
      groupId: options.group,
      progress: new GrowthProgress(this),
      reset: ({ topic, partition, fetchFrom: from }, to) => {
        if (options.onReset !== undefined)
          return void this.notify(() => options.onReset?.({ topic, partition, from, to }));
        if (to <= from) return;
        const what = `group ${options.group} skips ${to - from} unread record${to - from === 1 ? "" : "s"} of ${topic}-${partition}`;
        context.warn(
          `${what}: offset ${from} was deleted, so it continues at ${to}; raise the topic's retention, or pass onReset`,
          { event: "records.skipped", group: options.group, topic, partition, from, to },
        );
      },
    };
    this.reader = new PartitionReader(context, control, { ...this.options, signal: undefined }, () => {});
    const kind = isPipeline ? "pipeline" : options.positionsIn === undefined ? "group" : "sink";
    this.waits = context.waitReports.open({ kind, name: options.group, topics: settings.topicNames });
    if (this.options.from === "latest" && !options.signal?.aborted)
      this.#firstOffsets = new FirstOffsets(context, {
        groupId: options.group,
        topics:
          topics instanceof RegExp
            ? topics
            : settings.topicNames.filter((name) => !extension?.wholeTopics.includes(name)),
        topicPattern: settings.topicPattern,
        isolation: options.isolation,
        prepared: this.#prepared.promise,
        closing: this.closing,
      });
    members.add(this);
    this.closed = this.#run(settings.topicNames, prepare).finally(() => members.delete(this));
    this.closed.then(this.#ready.resolve, this.#ready.reject);
    this.#ready.promise.catch(() => {});
    context.log.follow("consumer", options.group, this.#ready.promise, this.closed);
  }

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  get abandoned(): AbortSignal {
    return this.#abandoned.signal;
  }

  get partitions(): readonly OwnedPartition[] {
    return this.ownership?.partitions ?? [];
  }

  ready(signal: AbortSignal | undefined): Promise<void> {
    return untilAborted(this.#ready.promise, signal);
  }

  assignmentStarted(): void {
    const topic = this.extension?.lockTopic;
    if (topic !== undefined) {
      const hasLock = this.ownership!.get({ topic, partition: 0 })?.state === "active";
      this.ownership!.session.subscribe(hasLock ? this.#allTopics : this.settings.topicNames);
      // A further assignment brings the other topics.
      if (hasLock && !this.partitions.some((one) => one.topic !== topic && one.position !== undefined)) return;
    }
    // Other members' partitions count too. If the member fails meanwhile, `closed` rejects `ready`.
    if (this.#firstOffsets === undefined) this.#ready.resolve();
    else
      this.#firstOffsets.done.then(() => {
        if (this.#failure === undefined) this.#ready.resolve();
      }, this.#ready.reject);
  }

  /** The next fetched batch, or undefined once the member is closing or `signal` has aborted. */
  async take(signal?: AbortSignal): Promise<AssignedBatch | undefined> {
    try {
      for (;;) {
        const batch = await this.reader.take(undefined, signal);
        if (batch === undefined) return undefined;
        this.context.tracing.refresh();
        const partition = this.ownership?.get(batch);
        if (partition?.state === "active") return { batch, partition };
      }
    } catch (error) {
      if (error !== signal?.reason) this.fail(error);
      return undefined;
    }
  }

  /**
   * Yields to the event loop once, so that heartbeats and timers can run. Concurrent callers share the wait, and
   * must check `yieldAtMs` again afterwards.
   */
  yield(): Promise<void> {
    const { clock } = this.context.ports;
    this.#yielding ??= turn(clock).then(() => {
      this.#yielding = undefined;
      // After a pause of the whole process, the session's timer may not have fired yet.
      this.ownership?.session.checkExpiry();
      this.yieldAtMs = clock.monotonicMs() + yieldIntervalMs;
    });
    return this.#yielding;
  }

  /** Runs a callback of the application, in the trace of `record` or else in none. */
  async notify(callback: () => unknown, record?: ConsumerRecord): Promise<void> {
    try {
      await this.context.tracing.within(record, callback);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Stops delivery. The member then waits for work in progress, commits and leaves. */
  close(): void {
    if (this.closing.aborted) return;
    const reason = new DOMException("the consumer is closed", "AbortError");
    this.#closing.abort(reason);
    this.#closeTimer = this.context.ports.clock.setTimer(this.timeouts.closeTimeoutMs, () =>
      this.#abandoned.abort(reason),
    );
    void this.ownership?.stop();
    this.reader.close();
  }

  /** Closes the member with an error: the handlers' signals abort, and `closed` rejects. */
  fail(error: unknown): void {
    this.#failure ??= { error };
    this.close();
    for (const partition of this.partitions) partition.abort(error);
  }

  /** Closes the member with an error, without waiting for work in progress. */
  abandon(error: unknown): void {
    this.fail(error);
    this.#abandoned.abort(error);
  }

  async #run(topics: readonly string[], prepare: ((signal: AbortSignal) => Promise<void>) | undefined): Promise<void> {
    const { context, closing } = this;
    const { signal } = this.options;
    const backoff = new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax);
    const abort = () => this.fail(signal?.reason);
    signal?.addEventListener("abort", abort, { once: true });
    try {
      signal?.throwIfAborted();
      // The coordinator accepts unknown topics, so a mistyped name would wait silently forever.
      await Promise.all(
        topics.map((name) =>
          retryIndefinitely(context, backoff, closing, () => context.metadata.resolve(name, closing)),
        ),
      );
      if (prepare) await retryIndefinitely(context, backoff, closing, () => prepare(closing).then(() => true));
      this.#prepared.resolve(this.extension?.startMetadata() ?? "");
      await this.#firstOffsets?.beforeJoin();
      while (!closing.aborted) {
        await this.#runSession();
        await sleep(context.ports.clock, backoff.delayMs(1), closing);
      }
    } catch (error) {
      if (!closing.aborted) this.fail(error);
    }
    signal?.removeEventListener("abort", abort);
    this.#closeTimer?.cancel();
    this.waits.close();
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #runSession(): Promise<void> {
    const ownership = new Ownership(this);
    const { session } = ownership;
    this.ownership = ownership;
    const ended = anySignal([this.closing, session.signal]);
    try {
      await untilAborted(this.#untilEnd(ownership, ended), ended);
      this.close();
    } catch (error) {
      if (!this.closing.aborted && !isFencing(error)) this.fail(error);
    }
    await ownership.stop();
    const isStuck = this.#failure?.error instanceof ProcessingTimeoutError;
    const reason = isStuck ? "processingTimeoutMs exceeded" : this.#leaveReason;
    try {
      await withGrace(this.context.ports.clock, this.closing, leaveMs, "leaving", (signal) =>
        session.leave(reason, !isStuck, signal),
      );
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
    }
  }

  get #leaveReason(): string {
    if (!this.closing.aborted) return "the session expired";
    return this.#failure === undefined || this.options.signal?.aborted ? "the consumer closed" : "the consumer failed";
  }

  /** Resolves when the member has reached its `until` position; never, if it has none. */
  async #untilEnd(ownership: Ownership, signal: AbortSignal): Promise<void> {
    if (this.options.until === "never") return new Promise(() => {});
    while (!(await (this.extension ?? ownership).hasReachedEnd()))
      await sleep(this.context.ports.clock, endCheckMs, signal);
  }
}
