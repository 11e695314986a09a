// Corrupts neighbouring batches on every replica of a partition, so that each stays intact on exactly
// one replica, and checks that none of them is lost (S5).

import { type PartitionId, partitionKey } from "@varve/model";
import type { Random } from "@varve/sim";
import type { ClusterObserver } from "../cluster-observer.ts";
import { StoredBatches } from "../invariants/stored-batches.ts";
import { describeViolation } from "../invariants/table.ts";
import type { SupervisedServer } from "../supervised-server.ts";

export interface PlannedFlip {
  readonly server: SupervisedServer;
  readonly path: string;
  readonly position: number;
}

/** The partition's directory on each replica at the time of the corruption. */
export type Holders = ReadonlyMap<SupervisedServer, unknown>;

/**
 * @param segmentsOf the paths of a server's segments of this partition that may be corrupted.
 * @returns no flips unless all replicas store the same run of batches there.
 */
export function planSpread(
  replicas: readonly SupervisedServer[],
  directory: string,
  segmentsOf: (server: SupervisedServer) => readonly string[],
  random: Random,
): readonly PlannedFlip[] {
  const places = replicas.map((server) => {
    const paths = segmentsOf(server);
    const stored = new StoredBatches(server.node.disk, directory);
    const found = new Map<string, PlannedFlip>();
    const end = Number.POSITIVE_INFINITY;
    for (let batch = stored.next(end); batch !== undefined; batch = stored.next(end)) {
      const { path, position } = stored.placeOf(batch);
      if (paths.includes(path))
        found.set(`${batch.baseOffset} ${batch.crc}`, {
          server,
          path,
          position: position + random.below(batch.sizeBytes),
        });
    }
    return found;
  });
  const shared = [...places[0]!.keys()].filter((key) => places.every((found) => found.has(key)));
  if (shared.length < replicas.length) return [];
  const first = random.below(shared.length - replicas.length + 1);
  const chosen = shared.slice(first, first + replicas.length);
  return places.flatMap((found, at) => chosen.toSpliced(at, 1).map((key) => found.get(key)!));
}

/** Call after the leader has read its whole log. @returns the violation, if there is one. */
export function whyUnreadable(observer: ClusterObserver, id: PartitionId, holders: Holders): string | undefined {
  const key = partitionKey(id);
  // A lost disk or a reassignment may have taken the only intact copy.
  if ([...holders].some(([{ node }, entry]) => node.disk.root.get(key) !== entry)) return undefined;
  const replicas = observer.servers.flatMap(({ view }) =>
    [...(view?.broker?.partitions() ?? [])].filter((replica) => partitionKey(replica.id) === key),
  );
  // Each replica applies retention for itself.
  const retainedFrom = Math.max(...replicas.map(({ log }) => log.logStart));
  const leader = replicas.find(({ role }) => role === "leader");
  const range = leader?.log.corruptOffsets.find(({ from }) => from >= retainedFrom);
  return range && describeViolation("S5", `the leader of ${key} cannot read ${range.from} to ${range.below - 1}`);
}
