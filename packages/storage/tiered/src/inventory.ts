// What a listing of the bucket shows of one partition.

import type { ListedArchivedObject, ManifestName, RemoteSegment, SegmentName } from "./contract.ts";
import type { Tier } from "./tier.ts";

/** A field is absent if its object is. */
export interface ListedSegment extends SegmentName {
  readonly dataBytes?: number;
  readonly sidecarWrittenMs?: number;
}

export class Inventory {
  /** Oldest first. */
  readonly manifests: ManifestName[] = [];
  readonly #segments = new Map<string, ListedSegment>();

  /** @throws {ClusterError} */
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

  /** Whether both objects exist, and the data has its full length. */
  has(segment: RemoteSegment): boolean {
    const listed = this.#segments.get(keyOf(segment));
    return listed?.dataBytes === segment.bytes && listed.sidecarWrittenMs !== undefined;
  }
}

function keyOf({ baseOffset, uploadId }: SegmentName): string {
  return `${baseOffset}-${uploadId}`;
}
