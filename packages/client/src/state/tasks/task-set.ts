// Turns a member's partitions into tasks, and restores their state.

import { discardedStateNote, getOrInsert, isSourceNote, partitionKey } from "@varve/model";
import { anySignal, Semaphore } from "@varve/runtime";
import { rebuildAdvice, StateError } from "../../base/errors/state-errors.ts";
import type { Member } from "../../log/group/member.ts";
import type { OwnedPartition } from "../../log/group/owned-partition.ts";
import type { Store, Stores } from "../stores/store.ts";
import { InputQueue } from "./input-queue.ts";
import { sourcePartitions } from "./merged-source.ts";
import { parseNote } from "./offset-note.ts";
import { findOvertakenRecord } from "./overtaken-record.ts";
import { formatVersions, PartitionState } from "./partition-state.ts";
import { alignPromotedInput, checkPromotedSources, checkSourceOffset, promotionError } from "./promoted-input.ts";
import { checkRestoredInput, knowsOtherTopics } from "./replaced-input.ts";
import { restore } from "./restore.ts";
import { alignMergedTable, alignTable } from "./table-input.ts";
import { Task } from "./task.ts";
import type { StateTopics } from "./topics.ts";

/**
 * The most partitions that are restored at once, which bounds the memory of fetched changelog
 * records.
 */
const restoresMax = 4;

export interface TaskSetOptions {
  readonly member: Member;
  readonly topics: StateTopics;
  readonly signature: string;
  readonly stores: () => Stores;
  /**
   * Called when input partitions become ready for processing, because their state has been restored
   * from the changelog or their committed offsets have been checked.
   */
  readonly onReady: () => void;
  readonly warnOnce: (event: string, message: string) => void;
}

export class TaskSet {
  readonly #options: TaskSetOptions;
  readonly #queues = new WeakMap<OwnedPartition, InputQueue>();
  /**
   * This pipeline instance's units of work. Each processes a set of input partitions together, and is
   * keyed by the first of them.
   */
  readonly #tasks = new Map<OwnedPartition, Task>();
  /**
   * By partition, the latest replay of the changelog into its state store. The next replay waits for
   * it, since both use the same store.
   */
  readonly #restores = new Map<number, Promise<void>>();
  readonly #permits = new Semaphore(restoresMax);
  /**
   * Owned partitions that cannot be processed yet, because this member lacks a partition that must
   * be read together with them.
   */
  incomplete: readonly OwnedPartition[] = [];

  constructor(options: TaskSetOptions) {
    this.#options = options;
  }

  [Symbol.iterator](): Iterator<Task> {
    return this.#tasks.values();
  }

  queueOf(partition: OwnedPartition): InputQueue {
    return getOrInsert(this.#queues, partition, () => new InputQueue(partition, this.#options.member));
  }

  /**
   * Matches the tasks to the member's current assignment. A task processes input partitions that belong
   * together, so it starts once all of them are assigned, and is dropped when one is revoked.
   */
  reconcile(): void {
    const { member, topics } = this.#options;
    const incomplete: OwnedPartition[] = [];
    const isReadable = (owned: OwnedPartition | undefined) => owned?.state === "active" && owned.position !== undefined;
    const start = (inputs: readonly (OwnedPartition | undefined)[]) => {
      if (inputs.every(isReadable)) this.#start(inputs as OwnedPartition[]);
      else incomplete.push(...(inputs.filter(isReadable) as OwnedPartition[]));
    };
    const merged = topics.lockTopic === undefined ? undefined : sourcePartitions(member, topics);
    for (const [first, task] of this.#tasks) {
      const hasGrown = task.isSource && merged !== undefined && merged.length > task.inputs.length;
      if (!task.isOwned || hasGrown) this.#tasks.delete(first);
    }
    for (const owned of member.partitions.filter(isReadable)) {
      const { partition } = owned;
      if (topics.inputs.includes(owned.topic))
        start(topics.inputs.map((topic) => member.ownership!.get({ topic, partition })));
      else if (merged === undefined) start([owned]);
    }
    if (merged !== undefined) start(merged);
    this.incomplete = incomplete;
  }

  /**
   * Replays a partition's changelog into its state store, and suspends its processing meanwhile. A
   * failure ends the pipeline.
   */
  restore(task: Task, store: Store | undefined): void {
    const { member, onReady } = this.#options;
    const signal = anySignal([member.closing, ...task.inputs.map(({ partition }) => partition.signal)]);
    const earlier = this.#restores.get(task.partition);
    task.state = undefined;
    const run = async () => {
      await earlier;
      task.state = await this.#permits.run(() => this.#load(task, store, signal), signal);
      onReady();
    };
    const fail = (error: unknown) => (signal.aborted ? undefined : member.fail(error));
    this.#restores.set(task.partition, run().catch(fail));
  }

  /** Resolves when no partition's state is being restored from the changelog. */
  async settled(): Promise<void> {
    await Promise.all(this.#restores.values());
  }

  #start(inputs: readonly OwnedPartition[]): void {
    if (this.#tasks.has(inputs[0]!)) return;
    const { member, topics, onReady } = this.#options;
    const task = new Task(
      inputs.map((input) => this.queueOf(input)),
      topics,
    );
    this.#tasks.set(inputs[0]!, task);
    if (!task.isSource) return this.restore(task, undefined);
    const signal = anySignal([member.closing, ...inputs.map((input) => input.signal)]);
    task.isChecking = true;
    this.#checkSource(task, signal).then(
      () => {
        task.isChecking = false;
        onReady();
      },
      (error: unknown) => (signal.aborted ? undefined : member.fail(error)),
    );
  }

  /**
   * Checks that a pipeline can resume from the committed offsets of input partitions which it only
   * merges by time or copies to its repartition topic.
   * @throws {StateError} if resuming there would give wrong results, for example because the state was
   * built without repartitioning.
   */
  async #checkSource(task: Task, signal: AbortSignal): Promise<void> {
    const { member, topics } = this.#options;
    this.#rejectDiscarded(task);
    const { topicId, promotedEpoch = 0 } = topics.changelog;
    for (const { partition, note } of task.inputs) {
      const isPromoted = (note.promotedEpoch ?? 0) < promotedEpoch;
      // A source that went on would move the offsets of a state that it cannot use. A mirror's notes have no clock either.
      const hasOtherNote =
        parseNote(partition.startMetadata).changelog === topicId && !isSourceNote(partition.startMetadata);
      if (hasOtherNote && (promotedEpoch === 0 || note.status !== undefined))
        throw this.#definitionError(`its state was built without repartitioning ${partition.topic}`);
      if (isPromoted && (note.isDefault || note.changelog !== undefined))
        await checkSourceOffset(member, topics, partition, signal);
    }
    for (const input of topics.repartition === undefined ? [] : task.inputs)
      if (input.partition.topic !== topics.table) input.origins = await topics.originsOf(input.partition, signal);
    if (task.inputs[0]!.partition.topic === topics.table) await alignMergedTable(member, topics, task, signal);
  }

  /**
   * Checks that a pipeline's state includes no work that was discarded after a failover. A former primary cluster
   * discards its unreplicated records when it returns as a mirror.
   * @throws {StateError} if the state still includes such work.
   */
  #rejectDiscarded({ inputs }: Task): void {
    if (!inputs.some(({ partition }) => partition.startMetadata === discardedStateNote)) return;
    const { id } = this.#options.topics;
    const problem = "a mirror has discarded input or output of the records that the state includes";
    throw new StateError(id, "rewound", `${problem}; ${rebuildAdvice(id)}`);
  }

  #definitionError(problem: string): StateError {
    const { id } = this.#options.topics;
    return new StateError(id, "definition", `${problem}; undo the change, use another id, or ${rebuildAdvice(id)}`);
  }

  async #load(task: Task, known: Store | undefined, signal: AbortSignal): Promise<PartitionState> {
    const { member, topics, signature, stores } = this.#options;
    this.#rejectDiscarded(task);
    if (task.partition >= topics.changelog.partitionCount) await topics.check(signal);
    const store = known ?? (await stores().open(task.partition));
    const writtenEpoch = await restore(member, topics, task.partition, store, signal);
    const state = new PartitionState(store, signature);
    this.#verify(task, state);
    if (state.isNew) state.header.fromMs = await this.#rebuiltFromMs(task);
    await state.measure();
    const { promotedEpoch = 0, stagedEpochs } = topics.changelog;
    const hasOldHeader = (state.header.promotedEpoch ?? 0) < promotedEpoch;
    // An instance that began before the promotion commits here without updating the header.
    const isFirstSincePromotion = hasOldHeader && writtenEpoch < promotedEpoch;
    const isCopied = !state.isNew && isFirstSincePromotion;
    task.mustCommit = !state.isNew && hasOldHeader;
    const stateEpoch = Math.max(state.header.promotedEpoch ?? 0, writtenEpoch);
    const earlierPromotions = stagedEpochs.filter((epoch) => epoch > stateEpoch).length;
    if (isCopied) await checkPromotedSources(member, topics, state.header.offsets, earlierPromotions, signal);
    for (const input of task.inputs) {
      const { id, topic, next, startMetadata } = input.partition;
      const included = state.header.offsets[partitionKey(id)] ?? 0;
      const { changelog, isDefault } = parseNote(startMetadata);
      // An offset without a note that is ahead of the state is an operator's seek.
      const isSkipping = next! > included && changelog === undefined;
      const needsAligning = isDefault ? isFirstSincePromotion : isCopied && !isSkipping;
      if (topic === topics.table) await alignTable(member, topics, input, state, signal);
      else if (needsAligning) await alignPromotedInput(member, topics, input, state.header, earlierPromotions, signal);
      else this.#checkOffset(input.partition, included, state);
      if (!state.isNew && topic !== topics.table)
        await checkRestoredInput(member.context, topics, input.partition, state.header, signal);
      if (topic !== topics.table && topic !== topics.repartition && knowsOtherTopics(state.header, task.inputs))
        input.origins = await topics.originsOf(input.partition, signal);
      if (!isFirstSincePromotion || topic !== topics.repartition) continue;
      const lost = await findOvertakenRecord(member.context, input.partition, state.header.offsets, signal);
      if (lost !== undefined) throw promotionError(topics, `${input.partition.name} lacks the commit for ${lost}`);
    }
    return state;
  }

  /** Finds the time from which `rebuildState` replays. It is noted in the inputs' offsets, but not in the repartition topic's. */
  async #rebuiltFromMs({ inputs }: Task): Promise<number | undefined> {
    const { member, topics } = this.#options;
    if (topics.repartition === undefined) return inputs[0]!.note.fromMs;
    const offsets = await member.ownership!.session.call("fetching committed offsets", (groups, signal) =>
      groups.fetchOffsets(topics.id, undefined, signal),
    );
    return offsets.map(({ metadata }) => parseNote(metadata).fromMs).find((fromMs) => fromMs !== undefined);
  }

  /**
   * Checks that a partition's restored state fits this pipeline.
   * @throws {StateError} if its format is unknown, the pipeline's definition has changed, or the
   * changelog was lost.
   */
  #verify(task: Task, { header, isNew }: PartitionState): void {
    const { topics, signature } = this.#options;
    const { id } = topics;
    if (header.version !== formatVersions.first && header.version !== formatVersions.second) {
      const problem = `${topics.changelogName} has format ${header.version}, but this SDK reads up to ${formatVersions.second}`;
      throw new StateError(id, "changelog", `${problem}; upgrade @varve/client`);
    }
    if (header.signature !== signature)
      throw this.#definitionError(`its state is that of "${header.signature}", but it is now "${signature}"`);
    for (const { partition } of task.inputs) {
      const { changelog } = parseNote(partition.startMetadata);
      if (changelog !== undefined && (isNew || changelog !== topics.changelog.topicId))
        throw topics.lostChangelogError();
    }
  }

  /**
   * Compares the offset at which an input resumes with `included`, below which its records are already
   * in the state. Warns if records would be skipped.
   * @throws {StateError} if records would be counted twice.
   */
  #checkOffset(partition: OwnedPartition, included: number, { isNew }: PartitionState): void {
    const { topics, warnOnce } = this.#options;
    const { id } = topics;
    const next = partition.next!;
    if (next === included) return;
    const resumes = `${partition.name} resumes at offset ${next}, but the state includes its records below ${included}`;
    const remedy = `seek it to ${included}, or ${rebuildAdvice(id)}`;
    if (next < included) {
      const cause = "the group was moved back or deleted, or its offsets expired";
      throw new StateError(id, "rewound", `${resumes}, so they would count twice; ${cause}; ${remedy}`);
    }
    if (!isNew && included > 0)
      warnOnce(
        "records.skipped",
        `${resumes}, and misses those between; if the topic still has them, ${rebuildAdvice(id)}`,
      );
  }
}
