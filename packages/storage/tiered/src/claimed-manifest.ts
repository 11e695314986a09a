// A leader's hold on its partition's manifest. Claiming rewrites the head, and every change is a
// compare-and-set on it, so no earlier leader can commit afterwards.

import type { CatalogApi, CatalogChange } from "@varve/api";
import { ClusterError, invariant, type Offset, type PartitionId, partitionKey } from "@varve/model";
import { emptyManifest, type Manifest } from "./manifest.ts";
import { decodeHead, headChange, headKey, manifestTable, pageChanges, readSegments } from "./manifest-records.ts";

export interface ClaimOptions {
  readonly catalog: CatalogApi;
  readonly id: PartitionId;
  readonly leaderEpoch: number;
  /** Aborts when the leadership ends. */
  readonly signal: AbortSignal;
}

interface Stored {
  readonly manifest: Manifest;
  /** Of the head. */
  readonly version: number;
}

/** Calls throw as the catalog does, and NOT_LEADER_OR_FOLLOWER once a later leader has claimed the manifest. */
export class ClaimedManifest {
  readonly #options: ClaimOptions;
  #stored: Stored;
  /** A write failed, and may still take effect unless the head is claimed again. */
  #isInDoubt = false;
  #changing: Promise<unknown> = Promise.resolve();

  private constructor(options: ClaimOptions, stored: Stored) {
    this.#options = options;
    this.#stored = stored;
  }

  /** @param origin where a partition that has no manifest yet starts. */
  static async claim(options: ClaimOptions, origin: Offset): Promise<ClaimedManifest> {
    return new ClaimedManifest(options, await claim(options, origin));
  }

  /** Committed, though a write with an unknown outcome may have followed it. */
  get current(): Manifest {
    return this.#stored.manifest;
  }

  /** Commits a change. Calls run in order, each on the latest manifest. Returning that changes nothing. */
  change(next: (manifest: Manifest) => Manifest): Promise<void> {
    const changed = this.#changing.then(() => this.#change(next));
    this.#changing = changed.catch(() => {});
    return changed;
  }

  /** Resolves if no later leader has claimed the manifest. */
  async confirm(): Promise<void> {
    const { catalog, id, leaderEpoch, signal } = this.#options;
    const entry = await catalog.get(manifestTable, headKey(id), signal);
    if (entry === undefined || decodeHead(entry).leaderEpoch > leaderEpoch) throw fencedError(this.#options);
  }

  async #change(next: (manifest: Manifest) => Manifest): Promise<void> {
    if (this.#isInDoubt) this.#stored = await claim(this.#options, undefined);
    this.#isInDoubt = false;
    const { id, leaderEpoch } = this.#options;
    const { manifest: before, version } = this.#stored;
    const manifest = next(before);
    if (manifest === before) return;
    invariant(manifest.endOffset >= before.endOffset, () => `${partitionKey(id)}: the manifest's end moved back`);
    invariant(manifest.leaderEpoch === leaderEpoch, () => `${partitionKey(id)}: the manifest changed without a claim`);
    this.#isInDoubt = true;
    const changes = [headChange(id, manifest, version), ...pageChanges(id, before, manifest)];
    this.#stored = { manifest, version: await write(this.#options, changes) };
    this.#isInDoubt = false;
  }
}

/** @param origin undefined if the manifest must exist. */
async function claim(options: ClaimOptions, origin: Offset | undefined): Promise<Stored> {
  const { catalog, id, leaderEpoch, signal } = options;
  const entry = await catalog.get(manifestTable, headKey(id), signal);
  const found = entry ? decodeHead(entry) : origin === undefined ? undefined : emptyManifest(leaderEpoch, origin);
  if (found === undefined || found.leaderEpoch > leaderEpoch) throw fencedError(options);
  const head = { ...found, leaderEpoch };
  const version = await write(options, [headChange(id, head, entry?.version ?? 0)]);
  if (entry === undefined) return { manifest: { ...head, segments: [] }, version };
  const segments = await readSegments(catalog, id, signal);
  // A later leader may have changed the pages while they were read.
  if ((await catalog.get(manifestTable, headKey(id), signal))?.version !== version) throw fencedError(options);
  return { manifest: { ...head, segments }, version };
}

/** @returns the head's new version. */
async function write(options: ClaimOptions, changes: readonly CatalogChange[]): Promise<number> {
  const result = await options.catalog.write(manifestTable, changes, options.signal);
  if (result.kind === "conflict") throw fencedError(options);
  return result.version;
}

function fencedError({ id, leaderEpoch }: ClaimOptions): ClusterError {
  const message = `${partitionKey(id)}: the manifest of remote segments was changed outside leader epoch ${leaderEpoch}`;
  return new ClusterError("NOT_LEADER_OR_FOLLOWER", message);
}
