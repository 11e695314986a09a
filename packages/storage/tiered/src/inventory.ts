// What a listing of the bucket shows of one partition.

import type { ListedArchivedObject, ManifestName, RemoteSegment, SegmentName } from "./contract.ts";
import type { Tier } from "./tier.ts";

/**
 * A remote segment as a listing of the bucket shows it. `dataBytes` is absent if its data object is missing, and
 * `sidecarWrittenMs` if the object with its index and state is.
 */
export interface ListedSegment extends SegmentName {
  readonly dataBytes?: number;
  readonly sidecarWrittenMs?: number;
}

export class Inventory {
  /** The versions of the partition's list of remote segments (its manifest) in the bucket, oldest first. */
  readonly manifests: ManifestName[] = [];
  readonly #segments = new Map<string, ListedSegment>();

  /**
   * Lists a partition's objects in the bucket.
   * @throws {ClusterError}
   */
  static take({ log, archive }: Pick<Tier, "log" | "archive">, signal: AbortSignal): Promise<Inventory> {
    return Inventory.of(archive.list(log.id, signal));
  }

  static async of(objects: AsyncIterable<ListedArchivedObject>): Promise<Inventory> {
    const inventory = new Inventory();
    for await (const object of objects) {
      if (object.kind === "manifest") {
        inventory.manifests.push(object);
        continue;
      }
      const { baseOffset, uploadId, isSidecar, bytes, modifiedMs } = object;
      const known = inventory.#segments.get(keyOf(object)) ?? { baseOffset, uploadId };
      const found = isSidecar ? { sidecarWrittenMs: modifiedMs } : { dataBytes: bytes };
      inventory.#segments.set(keyOf(object), { ...known, ...found });
    }
    return inventory;
  }

  get segments(): readonly ListedSegment[] {
    return [...this.#segments.values()];
  }

  /**
   * Whether the bucket has both of a segment's objects: its data, at full length, and its sidecar with index and
   * state.
   */
  has(segment: RemoteSegment): boolean {
    const listed = this.#segments.get(keyOf(segment));
    return listed?.dataBytes === segment.bytes && listed.sidecarWrittenMs !== undefined;
  }
}

function keyOf({ baseOffset, uploadId }: SegmentName): string {
  return `${baseOffset}-${uploadId}`;
}
