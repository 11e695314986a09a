// The manifests and chunks in an object store. It may hold the backups of several clusters.

import { ClusterError, type PartitionId } from "@varve/model";
import { type ListedObject, release } from "@varve/runtime";
import { type ArchivePorts, type Patience, StoreClient } from "@varve/tiered";
import { type Chunk, nameOf, parseChunk } from "./chunk.ts";
import { decodeManifest, encodeManifest, type Manifest } from "./manifest.ts";

const manifestPrefix = "backups/";
const idPattern = /^\d{8}T\d{9}Z-[\da-f]{4}$/;
const chunkPrefix = "chunks/";
/** For how long a request is repeated while the store throttles it or fails. S3 takes tens of seconds to scale. */
const outageMs = 60_000;

/**
 * Reads and writes backups in an object store. A backup consists of objects that hold record batches
 * (chunks), and a manifest that lists them. Methods throw CORRUPT_MESSAGE for a missing or corrupt
 * object, KAFKA_STORAGE_ERROR, or the signal's reason.
 */
export class Repository {
  readonly ports: ArchivePorts;
  readonly store: StoreClient;

  /** @param onWait called before each wait for a store that throttles or fails. */
  constructor(ports: ArchivePorts, onWait: Patience["onWait"] = () => {}) {
    this.ports = ports;
    this.store = new StoreClient(ports, { patience: { outageMs, onWait } });
  }

  async list(prefix: string, signal: AbortSignal): Promise<ListedObject[]> {
    const objects: ListedObject[] = [];
    for await (const object of this.store.list(prefix, signal)) objects.push(object);
    return objects;
  }

  /** Lists the ids of the stored backups, oldest first. Ignores objects of other programs. */
  async backupIds(signal: AbortSignal): Promise<string[]> {
    const objects = await this.list(manifestPrefix, signal);
    return objects
      .map(({ key }) => key.slice(manifestPrefix.length))
      .filter((id) => idPattern.test(id))
      .sort();
  }

  async getManifest(id: string, signal: AbortSignal): Promise<Manifest> {
    const key = manifestPrefix + id;
    const manifest = await this.store.getWhole(
      key,
      (bytes) => decodeManifest(key, bytes, this.ports.compression),
      signal,
    );
    if (manifest.id !== id)
      throw new ClusterError("CORRUPT_MESSAGE", `object ${key} is the manifest of ${manifest.id}`);
    return manifest;
  }

  putManifest(manifest: Manifest, signal: AbortSignal): Promise<void> {
    return this.store.put(manifestPrefix + manifest.id, encodeManifest(manifest, this.ports.compression), signal);
  }

  deleteManifest(id: string, signal: AbortSignal): Promise<void> {
    return this.store.delete(manifestPrefix + id, signal);
  }

  /**
   * Lists the objects that hold one cluster's backed-up records, or every cluster's if `clusterId` is
   * undefined. Ignores objects that other programs have put in the store.
   */
  async *listChunks(
    clusterId: string | undefined,
    signal: AbortSignal,
  ): AsyncGenerator<ListedObject & { chunk: Chunk }> {
    for await (const object of this.store.list(clusterId ? `${chunkPrefix}${clusterId}/` : chunkPrefix, signal)) {
      const chunk = parseChunk(object.key.slice(object.key.lastIndexOf("/") + 1));
      if (chunk !== undefined) yield { ...object, chunk };
    }
  }

  /**
   * Downloads one object of backed-up record batches, and verifies its checksum. The result may be a
   * pooled buffer, which the caller releases.
   */
  getChunk(clusterId: string, id: PartitionId, chunk: Chunk, signal: AbortSignal): Promise<Uint8Array> {
    return this.store.getBlock(chunkKey(clusterId, id, chunk), { position: 0, ...chunk }, signal);
  }

  /**
   * Downloads one object of backed-up record batches, only to verify it.
   * @returns a description of the problem if the object is missing or corrupt.
   */
  async checkChunk(clusterId: string, id: PartitionId, chunk: Chunk, signal: AbortSignal): Promise<string | undefined> {
    try {
      release(await this.getChunk(clusterId, id, chunk, signal));
      return undefined;
    } catch (error) {
      if (!(error instanceof ClusterError && error.code === "CORRUPT_MESSAGE")) throw error;
      return error.message;
    }
  }
}

export function partitionPrefix(clusterId: string, { topicId, partition }: PartitionId): string {
  return `${chunkPrefix}${clusterId}/${topicId}/${partition}/`;
}

export function chunkKey(clusterId: string, id: PartitionId, chunk: Chunk): string {
  return partitionPrefix(clusterId, id) + nameOf(chunk);
}
