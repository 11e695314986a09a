// Injects corruption into at most one replica per partition. In a closed segment below the recovery
// point, the broker must detect it and keep serving the other records. In an index or producer
// snapshot, it must be invisible to clients.

import type { PartitionId, TopicId } from "@varve/model";
import { partitionKey } from "@varve/model";
import type { Random, SimDisk, SimNode, World } from "@varve/sim";
import type { SupervisedServer } from "../supervised-server.ts";

/** After this much uptime without a write, a segment is below the durable recovery point. */
const quietMs = 20_000;
/** Maximum injections waiting for an eligible segment; further ones are dropped. */
const waitingMax = 3;
/** Fractions of bad sectors and misdirected writes. The rest are bit flips. */
const sectorShare = 0.3;
const blockShare = 0.2;
const blockBytes = 512;
/** Files that can be rebuilt from a segment's batches. */
const derivedSuffixes = ["index", "timeindex", "snapshot"] as const;

/** A directory entry on the simulated disk. */
type Entry = NonNullable<ReturnType<SimNode["disk"]["root"]["get"]>>;

export class CorruptionInjector {
  readonly #world: World;
  readonly #random: Random;
  readonly #untilMs: number;
  readonly #writtenMs = new Map<SupervisedServer, Map<string, number>>();
  /** By partition directory: the victim, and the directory entry at the time of injection. */
  readonly #corrupted = new Map<string, { readonly server: SupervisedServer; readonly entry: Entry | undefined }>();
  #waiting = 0;

  /** @param untilMs when waiting injections stop retrying. */
  constructor(world: World, servers: readonly SupervisedServer[], random: Random, untilMs: number) {
    this.#world = world;
    this.#random = random;
    this.#untilMs = untilMs;
    for (const server of servers) {
      const writtenMs = new Map<string, number>();
      this.#writtenMs.set(server, writtenMs);
      server.node.disk.onEffect = (_, kind, path) => {
        if (kind.startsWith("disk.write")) writtenMs.set(path, world.nowMs);
      };
    }
  }

  /** Whether this partition was ever corrupted. */
  has(topicId: TopicId, partition: number): boolean {
    return this.#corrupted.has(partitionKey({ topicId, partition } satisfies PartitionId));
  }

  /** Whether the corrupt log is still in place. Repair replaces its directory. */
  isUnrepaired(id: PartitionId): boolean {
    const directory = partitionKey(id);
    const target = this.#corrupted.get(directory);
    return target !== undefined && target.server.node.disk.root.get(directory) === target.entry;
  }

  get any(): boolean {
    return this.#corrupted.size > 0;
  }

  /** Injects a bit flip, a bad sector or a misdirected write into a closed segment. */
  flip(server: SupervisedServer): void {
    this.#whenQuiet(server, () => this.#corruptSegment(server));
  }

  /** Flips a bit in an index or producer snapshot of a closed segment. */
  flipDerived(server: SupervisedServer): void {
    this.#whenQuiet(server, () => this.#corruptDerived(server));
  }

  /** Deletes a closed segment. */
  loseSegment(server: SupervisedServer): void {
    this.#whenQuiet(server, () => {
      const segments = this.#eligibleSegments(server);
      if (segments.length === 0) return false;
      const { directory, path } = this.#random.pick(segments);
      const { disk } = server.node;
      this.#record(server, directory);
      remove(disk, disk.directory(directory), path.slice(directory.length + 1));
      return true;
    });
  }

  /**
   * Deletes a partition directory of a stopped server.
   * @returns false if it does not exist or another replica was already corrupted.
   */
  loseLog(server: SupervisedServer, directory: string): boolean {
    const { disk } = server.node;
    if ((this.#corrupted.get(directory)?.server ?? server) !== server || disk.root.get(directory) === undefined)
      return false;
    remove(disk, disk.root, directory);
    this.#record(server, directory);
    return true;
  }

  #record(server: SupervisedServer, directory: string): void {
    this.#corrupted.set(directory, { server, entry: server.node.disk.root.get(directory) });
  }

  /** Retries `act` until the server has been up long enough and `act` finds a target. */
  #whenQuiet(server: SupervisedServer, act: () => boolean): void {
    if (this.#waiting >= waitingMax) return;
    if (server.upForMs >= quietMs && act()) return;
    if (this.#world.nowMs >= this.#untilMs) return;
    this.#waiting++;
    this.#world.after(quietMs / 4, () => {
      this.#waiting--;
      this.#whenQuiet(server, act);
    });
  }

  /** @returns false if no segment is eligible. */
  #corruptSegment(server: SupervisedServer): boolean {
    const segments = this.#eligibleSegments(server);
    if (segments.length === 0) return false;
    const { directory, path } = this.#random.pick(segments);
    const { disk } = server.node;
    const bytes = disk.contents(path).length;
    this.#record(server, directory);
    const draw = this.#random.fraction();
    if (draw < sectorShare) disk.markBadSector(path, this.#random.below(bytes));
    else if (draw < sectorShare + blockShare && bytes > blockBytes) {
      // Copy within the file: a batch names its offset but not its partition, so a block from
      // another file could be undetectable.
      const from = this.#random.below(Math.ceil(bytes / blockBytes) - 1) * blockBytes;
      const to = this.#random.integer(from / blockBytes + 1, Math.ceil(bytes / blockBytes) - 1) * blockBytes;
      disk.overwrite(path, to, disk.contents(path).subarray(from, from + blockBytes), "disk.fault.misdirected");
    } else disk.flipBit(path, this.#random.below(bytes), this.#random.below(8));
    return true;
  }

  #corruptDerived(server: SupervisedServer): boolean {
    const { disk } = server.node;
    const files = this.#closedSegments(server).flatMap(({ directory, path }) => {
      const base = path.slice(directory.length + 1, -".log".length);
      const names = disk.directory(directory).names();
      return derivedSuffixes
        .map((suffix) => `${base}.${suffix}`)
        .flatMap((name) => (names.includes(name) ? [`${directory}/${name}`] : []));
    });
    const filled = files.filter((path) => disk.contents(path).length > 0);
    if (filled.length === 0) return false;
    const path = this.#random.pick(filled);
    disk.flipBit(path, this.#random.below(disk.contents(path).length), this.#random.below(8));
    this.#world.trace.count("disk.fault.bit-flip-derived");
    return true;
  }

  #eligibleSegments(server: SupervisedServer): readonly { readonly directory: string; readonly path: string }[] {
    return this.#closedSegments(server).filter(
      ({ directory }) => (this.#corrupted.get(directory)?.server ?? server) === server,
    );
  }

  #closedSegments(server: SupervisedServer): readonly { readonly directory: string; readonly path: string }[] {
    const { disk } = server.node;
    const writtenMs = this.#writtenMs.get(server);
    const found: { directory: string; path: string }[] = [];
    for (const directory of disk.root.names()) {
      if (!/^.{22}-\d+$/.test(directory)) continue;
      const logs = disk
        .directory(directory)
        .names()
        .filter((name) => name.endsWith(".log"));
      for (const name of logs.slice(0, -1)) {
        const path = `${directory}/${name}`;
        const isQuiet = this.#world.nowMs - (writtenMs?.get(path) ?? 0) >= quietMs;
        if (isQuiet && disk.contents(path).length > 0) found.push({ directory, path });
      }
    }
    return found;
  }
}

/** Removes the entry durably, so that a power cut does not restore it. */
function remove(disk: SimDisk, directory: SimDisk["root"], name: string): void {
  directory.set(disk.nextSequence(), name, undefined);
  directory.sync(disk.nextSequence());
  disk.count("disk.fault.lost-entry");
}
