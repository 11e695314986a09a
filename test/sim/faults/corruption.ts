// Injects corruption into one replica of a partition, or into different batches on all of them. In a
// closed segment below the recovery point, the broker must detect it and keep serving the other
// records. In an index or producer snapshot, it must be invisible to clients.

import type { PartitionId, TopicId } from "@varve/model";
import { partitionKey } from "@varve/model";
import type { Random, SimDisk, SimNode, World } from "@varve/sim";
import { getOrInsert } from "../../support/get-or-insert.ts";
import type { ClusterObserver } from "../cluster-observer.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { type Holders, planSpread, whyUnreadable } from "./spread-corruption.ts";

/** After this much uptime without a write, a segment is below the durable recovery point. */
const quietMs = 20_000;
/** Maximum injections waiting for an eligible segment; further ones are dropped. */
const waitingMax = 3;
/** Fractions of bad sectors and misdirected writes. The rest are bit flips. */
const sectorShare = 0.3;
const blockShare = 0.2;
const blockBytes = 512;
/** Of the injections into a partition that allows it, those that hit every replica. */
const spreadShare = 0.7;
/** Files that can be rebuilt from a segment's batches. */
const derivedSuffixes = ["index", "timeindex", "snapshot"] as const;

/** A directory entry on the simulated disk. */
type Entry = NonNullable<ReturnType<SimNode["disk"]["root"]["get"]>>;

interface CorruptSegment {
  readonly server: SupervisedServer;
  readonly path: string;
  /** The partition's directory entry at the time of injection. */
  readonly entry: Entry | undefined;
  readonly original: Uint8Array;
  /** The file that was corrupted, or a copy that still is; undefined if the segment was deleted. */
  file: Entry | undefined;
  /** A file that has replaced it and is intact. */
  repaired?: Entry;
}

export class CorruptionInjector {
  readonly #observer: ClusterObserver;
  readonly #world: World;
  readonly #random: Random;
  readonly #untilMs: number;
  readonly #writtenMs = new Map<SupervisedServer, Map<string, number>>();
  /** By partition directory: the one server that may be corrupted further, if any. */
  readonly #victims = new Map<string, SupervisedServer | undefined>();
  readonly #segments = new Map<string, CorruptSegment[]>();
  /** By partition directory: the server on which it was deleted. */
  readonly #lostLogs = new Map<string, SupervisedServer>();
  readonly #spread: { readonly id: PartitionId; readonly holders: Holders }[] = [];
  #waiting = 0;

  /** @param untilMs when waiting injections stop retrying. */
  constructor(world: World, observer: ClusterObserver, random: Random, untilMs: number) {
    this.#observer = observer;
    this.#world = world;
    this.#random = random;
    this.#untilMs = untilMs;
    for (const server of observer.servers) {
      const writtenMs = new Map<string, number>();
      this.#writtenMs.set(server, writtenMs);
      server.node.disk.onEffect = (_, kind, path) => {
        if (kind.startsWith("disk.write")) writtenMs.set(path, world.nowMs);
      };
    }
  }

  /** Whether this partition was ever corrupted. */
  has(topicId: TopicId, partition: number): boolean {
    return this.#victims.has(partitionKey({ topicId, partition } satisfies PartitionId));
  }

  /** Whether a replica still has a corrupt or missing segment, or lacks the log. */
  isUnrepaired(id: PartitionId): boolean {
    const directory = partitionKey(id);
    const loser = this.#lostLogs.get(directory);
    if (loser !== undefined && loser.node.disk.root.get(directory) === undefined) return true;
    return this.#segments.get(directory)?.some((segment) => isStillCorrupt(directory, segment)) === true;
  }

  /** See `whyUnreadable`. */
  get unreadable(): string | undefined {
    return this.#spread.map(({ id, holders }) => whyUnreadable(this.#observer, id, holders)).find(Boolean);
  }

  get any(): boolean {
    return this.#victims.size > 0;
  }

  /** Injects a bit flip, a bad sector or a misdirected write into a closed segment. */
  flip(server: SupervisedServer): void {
    this.#whenQuiet(server, () => this.#corruptSegment(server));
  }

  /** Flips bits on every replica of one partition, so that each batch stays intact on one of them. */
  spread(): void {
    const directories = this.#observer.servers.flatMap((server) => this.#closedSegments(server));
    if (new Set(directories.map(({ directory }) => directory)).values().some((one) => this.#corruptAllReplicas(one)))
      return;
    if (this.#world.nowMs + quietMs / 4 < this.#untilMs) this.#world.after(quietMs / 4, () => this.spread());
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
      this.#record(server, directory, path).file = undefined;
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
    if (!this.#mayCorrupt(server, directory) || disk.root.get(directory) === undefined) return false;
    remove(disk, disk.root, directory);
    this.#victims.set(directory, server);
    this.#lostLogs.set(directory, server);
    return true;
  }

  #mayCorrupt(server: SupervisedServer, directory: string): boolean {
    return !this.#victims.has(directory) || this.#victims.get(directory) === server;
  }

  /** Call before corrupting the segment. */
  #record(server: SupervisedServer, directory: string, path: string): CorruptSegment {
    const { disk } = server.node;
    const file = disk.directory(directory).get(path.slice(directory.length + 1));
    const segments = getOrInsert(this.#segments, directory, []);
    const known = segments.find((one) => one.server === server && one.path === path && one.file === file);
    const segment = known ?? { server, path, entry: disk.root.get(directory), original: disk.contents(path), file };
    if (known === undefined) segments.push(segment);
    this.#victims.set(directory, server);
    return segment;
  }

  /** @returns false unless the partition is intact, not compacted, and in sync on several replicas. */
  #corruptAllReplicas(directory: string, share = 1): boolean {
    const id = { topicId: directory.slice(0, 22) as TopicId, partition: Number(directory.slice(23)) };
    const topic = this.#observer.committed?.image.topics.get(id.topicId);
    const { replicas = [], inSyncReplicas = [] } = topic?.partitions.get(id.partition) ?? {};
    if (this.#victims.has(directory) || replicas.length < 2 || inSyncReplicas.length < replicas.length) return false;
    if (topic!.config["cleanup.policy"].includes("compact") || topic!.config["remote.storage.enable"]) return false;
    const servers = replicas.map((nodeId) => this.#observer.server(nodeId)!);
    if (servers.some(({ upForMs }) => upForMs < quietMs) || !this.#random.chance(share)) return false;
    const segmentsOf = (server: SupervisedServer) => this.#closedSegments(server).map(({ path }) => path);
    const flips = planSpread(servers, directory, segmentsOf, this.#random);
    if (flips.length === 0) return false;
    for (const { server, path, position } of flips) {
      this.#record(server, directory, path);
      server.node.disk.flipBit(path, position, this.#random.below(8));
    }
    this.#victims.set(directory, undefined);
    this.#spread.push({ id, holders: new Map(servers.map((one) => [one, one.node.disk.root.get(directory)])) });
    this.#world.trace.count("disk.fault.all-replicas");
    return true;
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
    const directories = new Set(segments.map(({ directory }) => directory));
    if (directories.values().some((directory) => this.#corruptAllReplicas(directory, spreadShare))) return true;
    const { directory, path } = this.#random.pick(segments);
    const { disk } = server.node;
    const bytes = disk.contents(path).length;
    this.#record(server, directory, path);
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
    return this.#closedSegments(server).filter(({ directory }) => this.#mayCorrupt(server, directory));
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

function isStillCorrupt(directory: string, segment: CorruptSegment): boolean {
  const { server, path, entry, original } = segment;
  const { disk } = server.node;
  if (disk.root.get(directory) !== entry) return false;
  const files = disk.directory(directory);
  const file = files.get(path.slice(directory.length + 1));
  if (file === segment.file) return true;
  if (file === undefined || file === segment.repaired) return false;
  // A copy keeps the corrupt bytes that no replica could replace. Compaction copies only intact ones.
  if (Buffer.compare(disk.contents(path), original) !== 0 && files.get("cleaner-checkpoint") === undefined) {
    segment.file = file;
    return true;
  }
  segment.repaired = file;
  return false;
}

/** Removes the entry durably, so that a power cut does not restore it. */
function remove(disk: SimDisk, directory: SimDisk["root"], name: string): void {
  directory.set(disk.nextSequence(), name, undefined);
  directory.sync(disk.nextSequence());
  disk.count("disk.fault.lost-entry");
}
