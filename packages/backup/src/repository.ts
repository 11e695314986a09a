// The manifests and chunks in an object store. It may hold the backups of several clusters.

import { ClusterError, logTimeOf, type PartitionId } from "@varve/model";
import { type Entropy, type ListedObject, release } from "@varve/runtime";
import { type ArchivePorts, StoreClient } from "@varve/tiered";
import { type Chunk, nameOf, parseChunk } from "./chunk.ts";
import { decodeManifest, encodeManifest, type Manifest } from "./manifest.ts";

const manifestPrefix = "backups/";
const idPattern = /^\d{8}T\d{9}Z-[\da-f]{4}$/;
const chunkPrefix = "chunks/";

/**
 * Reads and writes backups in an object store. A backup consists of objects that hold record batches
 * (chunks), and a manifest that lists them. Methods throw CORRUPT_MESSAGE for a missing or corrupt
 * object, KAFKA_STORAGE_ERROR, or the signal's reason.
 */
export class Repository {
  readonly ports: ArchivePorts;
  readonly store: StoreClient;

  constructor(ports: ArchivePorts) {
    this.ports = ports;
    this.store = new StoreClient(ports);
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

/** Builds a backup's id from its time and a random suffix, so that ids sort by time. */
export function newBackupId(timeMs: number, entropy: Entropy): string {
  const suffix = Array.from(entropy.bytes(2), (byte) => byte.toString(16).padStart(2, "0")).join("");
  return `${logTimeOf(timeMs, 0).slice(0, 23).replace(/[-:.]/g, "")}Z-${suffix}`;
}

export function partitionPrefix(clusterId: string, { topicId, partition }: PartitionId): string {
  return `${chunkPrefix}${clusterId}/${topicId}/${partition}/`;
}

export function chunkKey(clusterId: string, id: PartitionId, chunk: Chunk): string {
  return partitionPrefix(clusterId, id) + nameOf(chunk);
}
