// What the servers of a seed show of themselves, put together: the newest metadata that is committed, who decides, who leads. For faults that
// look for a victim, and for those who judge.

import type { MetadataImage, PartitionImage, TopicImage } from "@varve/metadata";
import type { NodeId, PartitionId } from "@varve/model";
import type { MetadataView, ServerView } from "@varve/server";
import type { Random } from "@varve/sim";
import { partitionsThatChanged } from "./changed-partitions.ts";
import { type ClusterPath, pathsBetween } from "./cluster-paths.ts";
import type { SupervisedServer } from "./server.ts";

/** A partition that has another leader than before. */
export interface Election {
  readonly id: PartitionId;
  readonly leader: SupervisedServer;
}

export class Sight {
  readonly servers: readonly SupervisedServer[];
  readonly #byNodeId: ReadonlyMap<NodeId, SupervisedServer>;
  readonly count: (path: ClusterPath) => void;
  #committed: MetadataView | undefined;
  #atElection: ((election: Election) => void) | undefined;

  /** @param count told of each way that the cluster takes. */
  constructor(servers: readonly SupervisedServer[], count: (path: ClusterPath) => void) {
    this.servers = servers;
    this.count = count;
    this.#byNodeId = new Map(servers.map((server) => [server.nodeId, server]));
  }

  /** To be called after every event in which the server's code has run. @returns whether more is committed than before. */
  look(view: ServerView): boolean {
    const { controller } = view;
    if (controller === undefined || controller.index <= (this.#committed?.index ?? -1)) return false;
    const before = this.#committed?.image;
    this.#committed = { image: controller.image, index: controller.index };
    if (before === undefined || before === controller.image) return true;
    for (const path of pathsBetween(before, controller.image)) this.count(path);
    if (this.#atElection !== undefined) this.#tellOfElection(before, controller.image);
    return true;
  }

  /** The newest that any controller has shown. */
  get committed(): MetadataView | undefined {
    return this.#committed;
  }

  /** From the committed metadata. */
  topic(name: string): TopicImage | undefined {
    return [...(this.#committed?.image.topics.values() ?? [])].find((topic) => topic.name === name);
  }

  /** Of a server that serves. */
  viewOf(nodeId: NodeId): ServerView | undefined {
    return this.#byNodeId.get(nodeId)?.view;
  }

  server(nodeId: NodeId): SupervisedServer | undefined {
    return this.#byNodeId.get(nodeId);
  }

  /** Who leads the quorum as far as itself knows; of several the one in the latest term. */
  get activeController(): SupervisedServer | undefined {
    const active = this.servers.filter(({ view }) => view?.controller?.isActive === true);
    return active.sort((one, other) => termOf(other) - termOf(one))[0];
  }

  /** Who leads some partition and serves. */
  someLeader(random: Random): SupervisedServer | undefined {
    return this.#some(random, ({ leader }) => (leader === undefined ? [] : [leader]));
  }

  /** Who follows in some partition and serves. */
  someFollower(random: Random): SupervisedServer | undefined {
    return this.#some(random, ({ leader, replicas }) => replicas.filter((nodeId) => nodeId !== leader));
  }

  /** Does something at the next election of a partition, once; replaces what was planned before. */
  atNextElection(act: ((election: Election) => void) | undefined): void {
    this.#atElection = act;
  }

  /** Each partition has one voice: who has the role in many is chosen often. */
  #some(random: Random, nodesOf: (partition: PartitionImage) => readonly NodeId[]): SupervisedServer | undefined {
    const partitions = [...(this.#committed?.image.topics.values() ?? [])].flatMap((topic) => [...topic.partitions.values()]);
    const found = partitions.flatMap(nodesOf).flatMap((nodeId) => this.#byNodeId.get(nodeId) ?? []);
    const serving = found.filter(({ isUp }) => isUp);
    return serving.length === 0 ? undefined : random.pick(serving);
  }

  #tellOfElection(before: MetadataImage, after: MetadataImage): void {
    for (const { id, partition, previous } of partitionsThatChanged(before, after)) {
      const leader = partition.leader === undefined ? undefined : this.#byNodeId.get(partition.leader);
      if (previous === undefined || leader === undefined || previous.leaderEpoch === partition.leaderEpoch) continue;
      const act = this.#atElection;
      this.#atElection = undefined;
      return act?.({ id, leader });
    }
  }
}

function termOf({ view }: SupervisedServer): number {
  return view?.controller?.term ?? -1;
}
