// One cluster of a seed. A seed has several if it restores a backup or promotes a standby.

import type { MetadataImage } from "@varve/metadata";
import { brokerIdOf, type ServerConfig, supportedFeatureLevels, type TopicId, uuidToText } from "@varve/model";
import type { Random, World } from "@varve/sim";
import { History } from "../../support/workload/history.ts";
import { ClusterObserver } from "../cluster-observer.ts";
import type { ServerPlan } from "../configuration.ts";
import { differenceBetweenReplicas, whyUnhealthy } from "../health.ts";
import { bucketHolds } from "../invariants/bucket-contents.ts";
import { Invariants } from "../invariants/invariants.ts";
import { LossTracker } from "../loss-tracker.ts";
import { settings } from "../scenarios/small-world.ts";
import { bootstrapOf, bothRoles, planServers } from "../server-plans.ts";
import { SupervisedServer } from "../supervised-server.ts";
import type { Client } from "./workload.ts";

export interface SiteOptions {
  readonly world: World;
  readonly name: string;
  readonly random: Random;
  /** The sizes to draw from. */
  readonly nodeCounts?: readonly number[] | undefined;
  /** The memory budget of each broker. */
  readonly budgetBytes: number;
  /** The settings that the seed's workloads and events need on this host. */
  configOf(host: string): Partial<ServerConfig>;
  report(what: string): void;
}

const usualNodeCounts = [1, 1, 1, 1, 2, 3, 3, 3, 4];
const siteSettings: Partial<ServerConfig> = {
  "disk.free.bytes": 0,
  "scrub.bytes.per.second": 0,
  "mirror.allowed.hosts": ["*.test"],
  "log.cleaner.backoff.ms": 2_000,
  "log.cleaner.dedupe.buffer.size": 1_048_576,
  "offsets.topic.num.partitions": 2,
  "offsets.topic.segment.bytes": 16_384,
  "transaction.state.log.num.partitions": 2,
  "share.coordinator.state.topic.num.partitions": 1,
  "share.coordinator.state.topic.segment.bytes": 16_384,
  "catalog.topic.num.partitions": 2,
  "catalog.topic.segment.bytes": 16_384,
  "broker.session.timeout.ms": 3_000,
  "broker.heartbeat.interval.ms": 750,
  "controller.quorum.election.timeout.ms": 1_500,
  "replica.lag.time.max.ms": 3_000,
};

export class Site {
  readonly name: string;
  readonly observer: ClusterObserver;
  readonly losses: LossTracker = new LossTracker();
  readonly history: History;
  /** The addresses of the nodes. */
  readonly bootstrap: readonly string[];
  readonly #options: SiteOptions;
  readonly #servers: SupervisedServer[] = [];
  /** Undefined once the cluster has copied logs, which begin and end where the invariants do not expect it. */
  #invariants: Invariants | undefined;

  constructor(options: SiteOptions) {
    const { world, name, random, configOf, nodeCounts = usualNodeCounts } = options;
    this.name = name;
    this.#options = options;
    this.history = new History(() => world.nowMs);
    const plans = planServers(
      Array.from({ length: random.pick(nodeCounts) }, () => bothRoles),
      uuidToText(new TextEncoder().encode(`cluster ${name}`.padEnd(16))),
      (host) => ({ ...settings, ...siteSettings, ...configOf(host), "broker.host": host }),
      0,
      (id) => `${name}${id}.test`,
    );
    this.bootstrap = bootstrapOf(plans);
    this.observer = new ClusterObserver(this.#servers, (path) => world.trace.count(path));
    this.#invariants = new Invariants(this.observer, this.losses, () => false, bucketHolds(world.objectStore));
    for (const plan of plans) this.#start(plan);
  }

  get servers(): readonly SupervisedServer[] {
    return this.#servers;
  }

  get hosts(): readonly string[] {
    return this.#servers.map(({ name }) => name);
  }

  /** The committed metadata. The cluster must have been healthy once. */
  get image(): MetadataImage {
    return this.observer.committed!.image;
  }

  /** Starts the second broker of a node, on a simulated machine of its own. */
  addBroker({ config, name }: SupervisedServer): SupervisedServer {
    const host = `second.${name}`;
    const own = {
      ...this.#options.configOf(host),
      "node.id": brokerIdOf(config["node.id"], 2),
      "feature.level.max": supportedFeatureLevels.max,
      roles: ["broker"] as const,
      listener: [`${host}:7070`],
      "cluster.listener": `${host}:7071`,
    };
    return this.#start({ name: host, config: { ...config, ...own } });
  }

  /** Starts a further node, which is no voter yet. */
  addNode(): SupervisedServer {
    const id = this.bootstrap.length + 1;
    const host = `${this.name}${id}.test`;
    const own = {
      ...this.#options.configOf(host),
      "node.id": id,
      "broker.host": host,
      // A setting that can also change at run time, so that the node publishes its file.
      "log.level": "debug" as const,
      listener: [`${host}:7070`],
      "cluster.listener": `${host}:7071`,
    };
    return this.#start({ name: host, config: { ...this.#servers[0]!.config, ...own } });
  }

  /** Starts a broker with the id of `original`, on another machine. @returns the error with which it exits. */
  startTwin(original: SupervisedServer): Promise<string> {
    const name = `twin.${original.name}`;
    const own = { roles: ["broker"] as const, listener: [`${name}:7070`], "cluster.listener": `${name}:7071` };
    const config = { ...original.config, ...this.#options.configOf(name), ...own };
    return new Promise((resolve) => {
      const twin = this.#supervise({ name, config }, resolve);
      twin.stopForGood(() => {});
      twin.start();
    });
  }

  /** The node is lost for good. */
  dropNode(server: SupervisedServer): void {
    server.retire();
    this.#servers.splice(this.#servers.indexOf(server), 1);
  }

  /** Call it before the cluster becomes the target of a restore or a mirror. */
  stopInvariants(): void {
    this.#invariants = undefined;
  }

  /** Call it after every event. @param ran the machine whose code ran. */
  observe(ran: string | undefined): void {
    for (const server of this.#servers) {
      server.watch();
      if (server.name !== ran || server.view === undefined) continue;
      if (this.#invariants === undefined) this.observer.observe(server.view);
      else this.#invariants.observe(server);
    }
  }

  whyUnhealthy(): string | undefined {
    return whyUnhealthy(this.observer, () => false);
  }

  /** Replicas compact by themselves, so only the ends of compacted logs are compared. */
  whyReplicasDiffer(): string | undefined {
    const isCompacted = (topicId: TopicId) =>
      this.image.topics.get(topicId)!.config["cleanup.policy"].includes("compact");
    return differenceBetweenReplicas(
      this.observer,
      () => false,
      ({ topicId }) => (isCompacted(topicId) ? Number.POSITIVE_INFINITY : 0),
    );
  }

  retire(): void {
    for (const server of this.#servers) server.retire();
  }

  #start(plan: ServerPlan): SupervisedServer {
    const server = this.#supervise(plan, this.#options.report);
    this.#servers.push(server);
    server.start();
    return server;
  }

  #supervise({ name, config }: ServerPlan, report: (what: string) => void): SupervisedServer {
    const { world, budgetBytes } = this.#options;
    return new SupervisedServer({
      world,
      node: world.node(name),
      config,
      history: this.history,
      random: world.random.stream(`supervisor/${name}`),
      restartMs: 1_000,
      // With so few descriptors a broker defers its creations and appends, as if it had many logs.
      writeFilesMax: world.seed % 3 === 0 ? 6 : undefined,
      busyAppendsMin: world.random.stream(`gathered appends/${name}`).pick([0, 4, 16]),
      budgetBytes,
      proof: undefined,
      losses: this.losses,
      mayFail: () => false,
      report,
    });
  }
}

export function listenerOf({ config }: SupervisedServer, protocol: Parameters<Client["address"]>[0]): string {
  return String(config[protocol === "varve" ? "listener" : (`${protocol}.listener` as const)]);
}

/** Each pair of a host of one cluster and a host of the other. */
export function linksBetween(one: Site, other: Site): (readonly [string, string])[] {
  return one.hosts.flatMap((host) => other.hosts.map((peer) => [host, peer] as const));
}
