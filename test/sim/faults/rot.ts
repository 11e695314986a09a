// Bits that turn, and sectors that cannot be read any more, on the disk of a running broker, where it can be said what is legal: in
// segments that were closed long ago, hence lie below the mark, and in what can be made anew from them. The broker must find the former, never
// serve them, and go on with the rest; of the latter nobody may see anything. Of each partition one replica is damaged at most: the others are
// what is left of it.

import type { PartitionId, TopicId } from "@varve/model";
import { partitionKey } from "@varve/model";
import type { Random, SimDisk, SimNode, World } from "@varve/sim";
import type { SupervisedServer } from "../server.ts";

/** A segment is left alone until nothing was written to it for so long while the broker was up: by then its mark is durable. */
const quietMs = 20_000;
/** Of so many orders that wait for such a segment, another one is nothing more. */
const waitingMax = 3;
/** How often it is a sector instead of a bit, and how often a block that belongs elsewhere. */
const sectorShare = 0.3;
const blockShare = 0.2;
const blockBytes = 512;
/** What is derived from a segment's batches. */
const derivedSuffixes = ["index", "timeindex", "snapshot"] as const;

/** What stands under a name on a disk. */
type Entry = NonNullable<ReturnType<SimNode["disk"]["root"]["get"]>>;

export class Rot {
  readonly #world: World;
  readonly #random: Random;
  readonly #untilMs: number;
  readonly #writtenMs = new Map<SupervisedServer, Map<string, number>>();
  /** By the partition's folder: on which server's disk, and what the folder was then. */
  readonly #damaged = new Map<string, { readonly server: SupervisedServer; readonly entry: Entry | undefined }>();
  #waiting = 0;

  /** @param untilMs nothing is damaged any more from then on. */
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

  /** Whether a bit of this partition has turned. */
  has(topicId: TopicId, partition: number): boolean {
    return this.#damaged.has(partitionKey({ topicId, partition } satisfies PartitionId));
  }

  /** Whether the log that was damaged is still the one that is there: whoever has others to copy from begins it anew. */
  isLeft(id: PartitionId): boolean {
    const folder = partitionKey(id);
    const damaged = this.#damaged.get(folder);
    return damaged !== undefined && damaged.server.node.disk.root.get(folder) === damaged.entry;
  }

  get any(): boolean {
    return this.#damaged.size > 0;
  }

  /** Turns a bit of some closed segment, if there is one, takes a sector of it away, or puts a block of it over a later one. */
  flip(server: SupervisedServer): void {
    this.#whenQuiet(server, () => this.#damage(server));
  }

  /** Turns a bit of what was derived from some closed segment, if there is one. */
  flipDerived(server: SupervisedServer): void {
    this.#whenQuiet(server, () => this.#damageDerived(server));
  }

  /** Takes some closed segment away, if there is one. */
  loseSegment(server: SupervisedServer): void {
    this.#whenQuiet(server, () => {
      const segments = this.#damageableSegments(server);
      if (segments.length === 0) return false;
      const { folder, path } = this.#random.pick(segments);
      const { disk } = server.node;
      this.#note(server, folder);
      remove(disk, disk.directory(folder), path.slice(folder.length + 1));
      return true;
    });
  }

  /** Takes all of a partition away from a server that is down. @returns false when another replica of it is damaged, or there is nothing. */
  loseLog(server: SupervisedServer, folder: string): boolean {
    const { disk } = server.node;
    if ((this.#damaged.get(folder)?.server ?? server) !== server || disk.root.get(folder) === undefined) return false;
    remove(disk, disk.root, folder);
    this.#note(server, folder);
    return true;
  }

  #note(server: SupervisedServer, folder: string): void {
    this.#damaged.set(folder, { server, entry: server.node.disk.root.get(folder) });
  }

  /** Now, or later when the server has been up for long enough; damage comes with use and with time, not with other faults. */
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

  /** @returns whether there was something to damage. */
  #damage(server: SupervisedServer): boolean {
    const segments = this.#damageableSegments(server);
    if (segments.length === 0) return false;
    const { folder, path } = this.#random.pick(segments);
    const { disk } = server.node;
    const bytes = disk.contents(path).length;
    this.#note(server, folder);
    const draw = this.#random.fraction();
    if (draw < sectorShare) disk.markBadSector(path, this.#random.below(bytes));
    else if (draw < sectorShare + blockShare && bytes > blockBytes) {
      // Of the same file: a batch says at which offset it stands, not in which partition.
      const from = this.#random.below(Math.ceil(bytes / blockBytes) - 1) * blockBytes;
      const to = this.#random.integer(from / blockBytes + 1, Math.ceil(bytes / blockBytes) - 1) * blockBytes;
      disk.overwrite(path, to, disk.contents(path).subarray(from, from + blockBytes), "disk.fault.misdirected");
    } else disk.flipBit(path, this.#random.below(bytes), this.#random.below(8));
    return true;
  }

  #damageDerived(server: SupervisedServer): boolean {
    const { disk } = server.node;
    const files = this.#closedSegments(server).flatMap(({ folder, path }) => {
      const base = path.slice(folder.length + 1, -".log".length);
      const names = disk.directory(folder).names();
      return derivedSuffixes.map((suffix) => `${base}.${suffix}`).flatMap((name) => (names.includes(name) ? [`${folder}/${name}`] : []));
    });
    const filled = files.filter((path) => disk.contents(path).length > 0);
    if (filled.length === 0) return false;
    const path = this.#random.pick(filled);
    disk.flipBit(path, this.#random.below(disk.contents(path).length), this.#random.below(8));
    this.#world.trace.count("disk.fault.bit-flip-derived");
    return true;
  }

  #damageableSegments(server: SupervisedServer): readonly { readonly folder: string; readonly path: string }[] {
    return this.#closedSegments(server).filter(({ folder }) => (this.#damaged.get(folder)?.server ?? server) === server);
  }

  #closedSegments(server: SupervisedServer): readonly { readonly folder: string; readonly path: string }[] {
    const { disk } = server.node;
    const writtenMs = this.#writtenMs.get(server);
    const found: { folder: string; path: string }[] = [];
    for (const folder of disk.root.names()) {
      if (!/^.{22}-\d+$/.test(folder)) continue;
      const logs = disk
        .directory(folder)
        .names()
        .filter((name) => name.endsWith(".log"));
      for (const name of logs.slice(0, -1)) {
        const path = `${folder}/${name}`;
        const isQuiet = this.#world.nowMs - (writtenMs?.get(path) ?? 0) >= quietMs;
        if (isQuiet && disk.contents(path).length > 0) found.push({ folder, path });
      }
    }
    return found;
  }
}

/** Not even a power cut brings it back. */
function remove(disk: SimDisk, folder: SimDisk["root"], name: string): void {
  folder.set(disk.nextSequence(), name, undefined);
  folder.sync(disk.nextSequence());
  disk.count("disk.fault.lost-entry");
}
