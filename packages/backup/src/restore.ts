// Restores a backup: creates its topics closed to clients, fills them, adds users and ACLs, and opens the topics.
// Every step can be repeated, so the same call continues after any failure.

import type { MetadataRestore, RestoredTopicSpec } from "@varve/api";
import { ClusterError, growthsWithin, invariant, partitionKey, producerIdMargin, type TopicId } from "@varve/model";
import { bytesOf } from "./chunk.ts";
import { type Cluster, ClusterView } from "./cluster-view.ts";
import { findBackupToRestore } from "./listing.ts";
import { Lock } from "./lock.ts";
import { findLosses, type PartitionLoss } from "./losses.ts";
import { chunksOf, type Manifest } from "./manifest.ts";
import { type PartitionRestore, restorePartition } from "./partition-restore.ts";
import type { Repository } from "./repository.ts";
import {
  type PlannedTopic,
  type PlanOptions,
  planRestore,
  type RestorePlan,
  sourcesOf,
  unfinishedBackupId,
} from "./restore-plan.ts";
import { isInternalTopic } from "./topic-kinds.ts";
import { Transfer, type TransferOptions } from "./transfer.ts";
import { missingChunks, verifyBackup } from "./verify.ts";

export interface RestoreOptions extends PlanOptions, TransferOptions {
  /**
   * The id of the backup to restore. Default: the backup of an unfinished restore, or else the
   * latest.
   */
  readonly id?: string | undefined;
  /**
   * Whether to restore the intact part of a backup if some of its stored objects are missing or
   * corrupt. `RestorePlan.gaps` lists the offsets that are left out.
   */
  readonly allowGaps?: boolean | undefined;
  readonly onWarning?: ((warning: string) => void) | undefined;
}

/** The most topics or metadata records in one request of a restore. */
const requestItemsMax = 500;
const requestBytesMax = 524_288;
const requestPartitionsMax = 2_000;

export class Restore {
  readonly manifest: Manifest;
  readonly plan: RestorePlan;
  readonly #view: ClusterView;
  readonly #repository: Repository;
  readonly #options: RestoreOptions;
  /**
   * For each partition, the records that cannot be restored because objects of the backup are missing
   * or corrupt. Keyed by `partitionKey`.
   */
  readonly #losses: ReadonlyMap<string, PartitionLoss>;

  private constructor(
    view: ClusterView,
    repository: Repository,
    manifest: Manifest,
    plan: RestorePlan,
    losses: readonly PartitionLoss[],
    options: RestoreOptions,
  ) {
    this.#view = view;
    this.#repository = repository;
    this.manifest = manifest;
    this.plan = plan;
    this.#losses = new Map(losses.map((loss) => [partitionKey(loss.id), loss]));
    this.#options = options;
  }

  /**
   * Plans and validates a restore without changing anything. With `allowGaps` it reads the backed-up
   * records to find corruption; otherwise it only checks that their objects exist.
   * @throws {ClusterError} if the cluster would reject the backup, or without `allowGaps` if a chunk
   * is missing.
   */
  static async prepare(cluster: Cluster, repository: Repository, options: RestoreOptions): Promise<Restore> {
    const view = new ClusterView(cluster, repository.ports, options);
    const target = await view.metadata();
    const unfinishedId = unfinishedBackupId(target, options);
    const manifest = await findBackupToRestore(repository, options.id ?? unfinishedId, options.topic, options.signal);
    const validated = async (losses: readonly PartitionLoss[]) => {
      const plan = planRestore(manifest, target, options, losses, repository.ports.clock.wallMs());
      const restore = new Restore(view, repository, manifest, plan, losses, options);
      await restore.#createTopics(true);
      await restore.#addRecords(true);
      if (!plan.isResumed) await restore.#send({ replicaBytes: replicaBytesOf(plan), validateOnly: true });
      return restore;
    };
    if (options.allowGaps) {
      // A cluster that rejects the backup does so before the long read.
      if (unfinishedId === undefined) await validated([]);
      return validated(await findLosses(repository, { ...manifest, topics: sourcesOf(manifest, options) }, options));
    }
    const restore = await validated([]);
    restore.#requireIntact(await missingChunks(repository, restore.#backup, options.signal));
    return restore;
  }

  get bytes(): number {
    return bytesOf(Array.from(chunksOf(this.#backup.topics), ({ chunk }) => chunk));
  }

  /**
   * Runs the restore: creates the topics, writes their records, and then lets clients use them. It
   * first verifies the backup's checksums, unless `prepare` or an interrupted run has done so.
   * @throws {ClusterError}; the signal's reason.
   */
  async run(): Promise<void> {
    const view = this.#view;
    await using lock = await this.#lock();
    await lock?.awaitRemovals(this.#options);
    if (!this.plan.isResumed && !this.#options.allowGaps)
      this.#requireIntact(await verifyBackup(this.#repository, this.#backup, this.#options));
    await this.#createTopics(false);
    const topicIds = new Map((await view.topics()).map(({ name, topicId }) => [name, topicId]));
    const idOf = ({ spec: { name } }: PlannedTopic) => topicIds.get(name) ?? deleted(name);
    await this.#fill(idOf);
    for (const topic of this.plan.topics) {
      const { growths, partitions } = topic.source;
      const ends = partitions.map(({ endOffset }) => endOffset);
      if (growths) await this.#send({ grownTopics: [{ topicId: idOf(topic), growths: growthsWithin(growths, ends) }] });
    }
    await this.#addRecords(false);
    // Coordinators first, since retention asks them about unfinished jobs.
    const [state, others] = [true, false].map((isState) =>
      this.plan.topics.filter(({ source }) => isInternalTopic(source) === isState),
    );
    for (const topics of [state!, ...slices(others!, () => 0)])
      await this.#send({ finishedTopicIds: topics.map(idOf) });
  }

  get #isWhole(): boolean {
    return this.#options.topic === undefined;
  }

  get #backup(): Pick<Manifest, "clusterId" | "topics"> {
    return { clusterId: this.manifest.clusterId, topics: this.plan.topics.map(({ source }) => source) };
  }

  /**
   * Locks the store against the removal of backups. Warns and returns undefined if the store is
   * read-only, as it may be after a disaster.
   */
  #lock(): Promise<Lock | undefined> {
    const { signal, onWarning } = this.#options;
    return Lock.write(this.#repository, "use", signal).catch((error: unknown) => {
      if (!(error instanceof ClusterError) || signal.aborted) throw error;
      onWarning?.(`the backup cannot be locked, so delete no backups until this ends: ${error.message}`);
      return undefined;
    });
  }

  async #createTopics(validateOnly: boolean): Promise<void> {
    const [first = [], ...rest] = slices(
      this.plan.topics.map(({ spec }) => spec),
      shareOf,
    );
    const { nextProducerId, clusterSettings } = this.manifest;
    const begins = this.#isWhole && !this.plan.isResumed;
    // The topics inherit from the settings, so these come first.
    const beginning = begins ? { nextProducerId: nextProducerId + producerIdMargin, records: clusterSettings } : {};
    await this.#send({ ...beginning, topics: first, validateOnly });
    for (const topics of rest) await this.#send({ topics, validateOnly });
  }

  /**
   * Restores users, ACLs, quotas and group settings. This runs after the topics are filled, so that
   * the backup's ACLs and quotas do not apply to the restore itself.
   */
  async #addRecords(validateOnly: boolean): Promise<void> {
    if (!this.#isWhole) return;
    for (const records of slices(this.manifest.records, ({ length }) => length / requestBytesMax))
      await this.#send({ records, validateOnly });
  }

  async #fill(idOf: (topic: PlannedTopic) => TopicId): Promise<void> {
    const [view, repository] = [this.#view, this.#repository];
    const { signal } = this.#options;
    const transfer = new Transfer(repository.ports.clock, this.#options, "restoring", this.bytes);
    const context = {
      view,
      repository,
      transfer,
      clusterId: this.manifest.clusterId,
      isNewTopic: !this.#isWhole,
      signal,
    };
    const pending = new Set<PartitionRestore>();
    for (const topic of this.plan.topics) {
      const { source, spec } = topic;
      for (const [partition, backedUp] of source.partitions.entries()) {
        const [from, to] = [source.topicId, idOf(topic)].map((topicId) => ({ topicId, partition }));
        const loss = this.#losses.get(partitionKey(from!));
        pending.add({ ...backedUp, from: from!, to: to!, restoreId: spec.restoreId, loss, hasStarted: false });
      }
    }
    const restore = async (partition: PartitionRestore) => {
      await restorePartition(context, partition);
      pending.delete(partition);
    };
    const attempt = async () => {
      const known = new Set((await view.topics()).map(({ topicId }) => topicId));
      for (const topic of this.plan.topics) if (!known.has(idOf(topic))) deleted(topic.spec.name);
      await transfer.each(pending, restore, ({ chunks }) => bytesOf(chunks));
    };
    await view.retryTransient(attempt, () => transfer.bytes - pending.size);
    invariant(pending.size === 0, "a restore would open topics before it has filled all their partitions");
  }

  #send(parts: Partial<MetadataRestore>): Promise<void> {
    const nothing = { nextProducerId: 0, records: [], topics: [], finishedTopicIds: [], validateOnly: false };
    const request = { ...nothing, keepsTopicIds: this.#isWhole, ...parts };
    return this.#view.onAnyBroker("restoring the metadata", (api, signal) => api.restoreMetadata(request, signal));
  }

  #requireIntact([first, ...others]: readonly string[]): void {
    if (first === undefined) return;
    const more = others.length === 0 ? "" : `, and so are ${others.length} more`;
    throw new ClusterError("CORRUPT_MESSAGE", `backup ${this.manifest.id} cannot be restored: ${first}${more}`);
  }
}

function replicaBytesOf({ topics }: RestorePlan): number {
  return topics.reduce(
    (sum, { source, spec }) =>
      sum + spec.replicationFactor * bytesOf(source.partitions.flatMap(({ chunks }) => chunks)),
    0,
  );
}

function deleted(name: string): never {
  throw new ClusterError("INVALID_REQUEST", `topic ${name} was deleted during its restore`);
}

/** The fraction of one request's byte or partition limit that this topic uses. */
function shareOf({ name, config, leaderEpochs }: RestoredTopicSpec): number {
  const bytes = 256 + name.length + [...config].join().length;
  return Math.max(bytes / requestBytesMax, leaderEpochs.length / requestPartitionsMax);
}

function slices<Item>(items: readonly Item[], share: (item: Item) => number): Item[][] {
  const all: Item[][] = [];
  let used = Number.POSITIVE_INFINITY;
  for (const item of items) {
    used += share(item);
    if (used > 1 || all.at(-1)!.length === requestItemsMax) {
      all.push([]);
      used = share(item);
    }
    all.at(-1)!.push(item);
  }
  return all;
}
