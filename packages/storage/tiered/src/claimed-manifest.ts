// Makes a leader the only writer of its partition's manifest (the list of remote segments). Claiming rewrites the
// manifest's head entry, and every change is a compare-and-set on it, so no earlier leader can commit afterwards.

import type { CatalogApi, CatalogChange } from "@varve/api";
import { ClusterError, invariant, type PartitionId, partitionKey, type TopicId } from "@varve/model";
import type { Manifest } from "./manifest.ts";
import {
  creationWrites,
  decodeHead,
  headChange,
  headKey,
  manifestTable,
  pageChanges,
  readSegments,
} from "./manifest-records.ts";

export interface ClaimOptions {
  readonly catalog: CatalogApi;
  /**
   * Returns the id of the internal topic that backs the catalog, the cluster's key-value store. It changes when an
   * operator deletes that topic.
   */
  readonly catalogId: () => TopicId | undefined;
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** Aborts when the leadership ends. */
  readonly signal: AbortSignal;
}

interface Stored {
  readonly manifest: Manifest;
  /**
   * The version of the manifest's main entry in the cluster's key-value store (the catalog). The next write is
   * conditional on it.
   */
  readonly version: number;
  readonly catalogId: TopicId | undefined;
}

/** Supplies a partition's initial list of remote segments (its manifest), if the cluster has none stored. */
type Origin = () => Manifest | Promise<Manifest>;

/**
 * A leader's exclusive right to change its partition's list of remote segments (the manifest), which the cluster's
 * key-value store (the catalog) holds. Calls throw as the catalog does, and NOT_LEADER_OR_FOLLOWER once a later
 * leader has claimed the manifest.
 */
export class ClaimedManifest {
  readonly #options: ClaimOptions;
  #stored: Stored;
  /**
   * Whether a write to the list of remote segments has failed with an unknown outcome. It may still take effect
   * until the leader claims the list again.
   */
  #isInDoubt = false;
  #changing: Promise<unknown> = Promise.resolve();

  private constructor(options: ClaimOptions, stored: Stored) {
    this.#options = options;
    this.#stored = stored;
  }

  static async claim(options: ClaimOptions, origin: Origin): Promise<ClaimedManifest> {
    return new ClaimedManifest(options, await claim(options, origin));
  }

  /**
   * The latest version of the partition's list of remote segments that is known to be committed. A write with an
   * unknown outcome may have followed it.
   */
  get current(): Manifest {
    return this.#stored.manifest;
  }

  /**
   * Commits a change to the partition's list of remote segments. Calls run in order, each on the latest version.
   * If `next` returns its argument, nothing changes.
   */
  change(next: (manifest: Manifest) => Manifest): Promise<void> {
    const changed = this.#changing.then(() => this.#change(next));
    this.#changing = changed.catch(() => {});
    return changed;
  }

  /**
   * Checks that no later leader has taken over the partition's list of remote segments.
   * @throws {ClusterError} NOT_LEADER_OR_FOLLOWER if one has, or if the list is gone.
   */
  async confirm(): Promise<void> {
    const { catalog, id, leaderEpoch, signal } = this.#options;
    const entry = await catalog.get(manifestTable, headKey(id), signal);
    if (entry === undefined || decodeHead(entry).leaderEpoch > leaderEpoch) throw fencedError(this.#options);
  }

  async #change(next: (manifest: Manifest) => Manifest): Promise<void> {
    // Only the loss of the whole catalog lets a leader store its manifest again. A deleted topic's stays deleted.
    const isLost = this.#options.catalogId() !== this.#stored.catalogId;
    if (this.#isInDoubt || isLost) this.#stored = await claim(this.#options, isLost ? () => this.current : undefined);
    this.#isInDoubt = false;
    const { id, leaderEpoch } = this.#options;
    const { manifest: before, version } = this.#stored;
    const manifest = next(before);
    if (manifest === before) return;
    invariant(manifest.endOffset >= before.endOffset, () => `${partitionKey(id)}: the manifest's end moved back`);
    invariant(manifest.leaderEpoch === leaderEpoch, () => `${partitionKey(id)}: the manifest changed without a claim`);
    this.#isInDoubt = true;
    const changes = [headChange(id, manifest, version), ...pageChanges(id, before, manifest)];
    this.#stored = { ...this.#stored, manifest, version: await write(this.#options, changes) };
    this.#isInDoubt = false;
  }
}

/**
 * Makes this leader the only writer of a partition's list of remote segments (its manifest), which fences earlier
 * leaders.
 * @param origin supplies the manifest if none is stored; undefined if it must exist.
 */
async function claim(options: ClaimOptions, origin: Origin | undefined): Promise<Stored> {
  const { catalog, catalogId, id, leaderEpoch, signal } = options;
  const entry = await catalog.get(manifestTable, headKey(id), signal);
  if (entry === undefined) {
    if (origin === undefined) throw fencedError(options);
    const manifest = await origin();
    let version = 0;
    for (const changes of await creationWrites(catalog, id, manifest, signal)) version = await write(options, changes);
    return { manifest, version, catalogId: catalogId() };
  }
  const found = decodeHead(entry);
  if (found.leaderEpoch > leaderEpoch) throw fencedError(options);
  const head = { ...found, leaderEpoch };
  const version = await write(options, [headChange(id, head, entry.version)]);
  const segments = await readSegments(catalog, id, signal);
  // A later leader may have changed the pages while they were read.
  if ((await catalog.get(manifestTable, headKey(id), signal))?.version !== version) throw fencedError(options);
  return { manifest: { ...head, segments }, version, catalogId: catalogId() };
}

/**
 * Writes changes to the stored list of a partition's remote segments, and throws if a later leader has fenced this
 * one.
 * @returns the new version of the list's main entry (its head).
 */
async function write(options: ClaimOptions, changes: readonly CatalogChange[]): Promise<number> {
  const result = await options.catalog.write(manifestTable, changes, options.signal);
  if (result.kind === "conflict") throw fencedError(options);
  return result.version;
}

function fencedError({ id, leaderEpoch }: ClaimOptions): ClusterError {
  const message = `${partitionKey(id)}: the manifest of remote segments was changed outside leader epoch ${leaderEpoch}`;
  return new ClusterError("NOT_LEADER_OR_FOLLOWER", message);
}
