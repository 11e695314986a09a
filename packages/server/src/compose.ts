// One server process out of its parts, in the order of their start; `stop` closes whoever uses a part before the part. It runs over any
// ports: Node's in a process (node.ts), a seed's in the simulator. What it needs beyond the ports is in the hooks.

import type { PeerIdentity } from "@varve/api";
import { type Broker, createBroker } from "@varve/broker";
import { type Controller, openQuorum, type Quorum, startController } from "@varve/controller";
import { DataDirectoryError, HighWatermarkCheckpoint, type LogStore, openLogStore } from "@varve/log";
import { type ServerConfig, uuidToText } from "@varve/model";
import { DiskError, type MessageNetwork, type Ports } from "@varve/runtime";
import { connectPeers, type GrpcListener, Health, type PeerListener, type Peers, serveGrpc, servePeers } from "@varve/transport-grpc";
import { advertisedAddresses } from "./advertised.ts";
import { votersOf } from "./config/voters.ts";
import type { ExitReason } from "./exit-codes.ts";
import { reportedFeatureLevels, watchFeatureLevel } from "./feature-level.ts";
import type { HttpListener, Observed } from "./observed.ts";
import { peerApi } from "./peer-api.ts";
import { readinessChecks } from "./readiness.ts";
import type { ServerView } from "./server-view.ts";
import { brokerOptions, controllerOptions, logStoreOptions, quorumOptions, transportLimits } from "./settings.ts";
import { viewOf } from "./view-of.ts";
import { waitForRoom } from "./wait-for-room.ts";

/** What a server runs over. The network comes when it is asked for: over Node it is a library to be loaded. */
export interface ServerPorts extends Omit<Ports, "network"> {
  readonly loadNetwork: () => Promise<MessageNetwork>;
}

export interface ServerHooks {
  /** Nothing more may be answered: the process must end, at once and without a shutdown. */
  readonly fatal: (reason: ExitReason, error: Error) => void;
  /** Serves health and metrics; absent where nobody asks. */
  readonly serveHttp?: (address: string, observed: Observed) => Promise<HttpListener>;
  /** What a scrape answers. */
  readonly exposeMetrics?: () => Promise<{ readonly contentType: string; readonly text: string }>;
  /** The event loop's recent delay at its 99th percentile, in milliseconds. */
  readonly loopDelayMs?: () => number;
}

export interface RunningServer {
  readonly clusterId: string;
  /** Where clients connect, with the real ports; the first of `addresses`. Empty for a node that is no broker. */
  readonly address: string;
  readonly addresses: readonly string[];
  readonly httpAddress: string | undefined;
  /** Whether the life before ended by `stop`. */
  readonly startedClean: boolean;
  readonly partitionCount: number;
  /** What this node knows and holds, for those who only look. */
  readonly view: ServerView;
  /** Leaderships go to others, requests in flight are answered, for at most `shutdown.grace.ms`; then everything is synced and closed. */
  stop(): Promise<void>;
}

/** The parts in the order of their start, each with what closes it. */
class Parts {
  readonly #closes: (() => Promise<void> | void)[] = [];

  add<Part>(part: Part, close: (part: Part) => Promise<void> | void): Part {
    this.#closes.push(() => close(part));
    return part;
  }

  async close(): Promise<void> {
    for (const close of this.#closes.splice(0).reverse()) await close();
  }
}

/**
 * Resolves when clients are served. It waits while the disk is full, and a node of several until there is a quorum.
 * @throws {DataDirectoryError} the directory is another's. {CorruptionError} what is on the disk is not what was written.
 *   {Error} an address is taken, or the signal's reason.
 */
export async function startServer(
  config: ServerConfig,
  ports: ServerPorts,
  hooks: ServerHooks,
  signal: AbortSignal,
): Promise<RunningServer> {
  const parts = new Parts();
  try {
    return await start(config, ports, hooks, signal, parts);
  } catch (error) {
    await parts.close();
    throw error;
  }
}

async function start(
  config: ServerConfig,
  ports: ServerPorts,
  hooks: ServerHooks,
  signal: AbortSignal,
  parts: Parts,
): Promise<RunningServer> {
  const { logger, entropy, clock } = ports;
  const onStorageFailure = (error: Error) =>
    hooks.fatal(error instanceof DiskError && error.kind === "no-space" ? "diskFull" : "diskFailed", error);
  await waitForRoom(ports, config["disk.free.bytes"], signal);
  const logs = parts.add(await openLogStore(ports, logStoreOptions(config, onStorageFailure), signal), (store) => store.close());
  const { clusterId, nodeId } = logs.identity;
  const reachedAt = config["advertised.cluster.listener"] || config["cluster.listener"];
  const identity: PeerIdentity = { clusterId, nodeId, incarnation: uuidToText(entropy.bytes(16)), address: reachedAt };
  const voters = votersOf(config);

  const peers = voters.length === 0 ? undefined : parts.add(connectPeers({ network: await ports.loadNetwork(), clock, identity }), closed);
  let broker: Broker | undefined;
  const replicas = () => broker?.partitions() ?? [];
  const checkpoint =
    peers && parts.add(await HighWatermarkCheckpoint.open(ports, { logs, replicas, onDiskFailure: onStorageFailure }), closed);
  const quorum = config.roles.includes("controller")
    ? parts.add(await openQuorum(ports, quorumOptions(config, voters, peers?.connect)), closed)
    : undefined;
  const featureLevelMax = reportedFeatureLevels(config).max;
  const controller =
    quorum &&
    parts.add(
      startController(quorum, ports, { ...controllerOptions(config, peers?.connect), clusterId, featureLevelMax, onStorageFailure }),
      closed,
    );
  const onImage = watchFeatureLevel(ports, logs);
  controller?.follow(onImage);
  broker = config.roles.includes("broker")
    ? parts.add(
        createBroker(ports, logs, clusterOf(controller, nodeId, voters, peers), {
          ...brokerOptions(config, identity),
          checkpoint,
          onImage,
        }),
        closed,
      )
    : undefined;
  const clusterListener =
    peers && parts.add(await listenForPeers(config, ports, identity, { quorum, controller, broker }), (listener) => listener.close(0));
  await controller?.whenReady(signal);
  const known = controller?.image.clusterId;
  if (known !== undefined && known !== clusterId) throw foreignMetadata(clusterId, known);

  const health = new Health();
  const listener = broker && parts.add(await listenForClients(config, ports, broker, health), (open) => open.drain(0));
  const addresses = listener?.addresses ?? [];
  const clusterAddress = config["advertised.cluster.listener"] || (clusterListener?.address ?? "");
  const advertised = advertisedAddresses(config, addresses, clusterAddress, logger);
  // The addresses are known only now; requests are refused until the broker leads what is its.
  const [begun, probed] = await Promise.allSettled([
    broker?.start(advertised, clusterAddress, signal),
    serveHttp(config, ports, hooks, { logs, health, broker }),
  ]);
  const http = probed.status === "fulfilled" ? probed.value : undefined;
  if (http !== undefined) parts.add(http, closed);
  for (const result of [begun, probed]) if (result.status === "rejected") throw result.reason;
  health.set(true);
  const summary = { node: nodeId, cluster: clusterId, partitions: broker?.partitionCount ?? 0, clean: logs.startedClean };
  logger.info("serving", { address: addresses[0] ?? clusterAddress, ...summary });

  let stopping: Promise<void> | undefined;
  return {
    clusterId,
    address: addresses[0] ?? "",
    addresses,
    httpAddress: http?.address,
    startedClean: logs.startedClean,
    get partitionCount() {
      return broker?.partitionCount ?? 0;
    },
    get view() {
      return viewOf(identity, broker, controller);
    },
    stop() {
      const hasOthers = voters.some((voter) => voter.nodeId !== nodeId);
      stopping ??= stop(config, ports, { broker, listener, controller, clusterListener: hasOthers ? clusterListener : undefined }, parts);
      return stopping;
    },
  };
}

function closed(part: { close(): Promise<void> | void }): Promise<void> | void {
  return part.close();
}

/** What has a part in a stop before it is closed. */
interface Leaving {
  readonly broker: Broker | undefined;
  readonly listener: GrpcListener | undefined;
  readonly controller: Controller | undefined;
  /** Undefined where no other controller could hear of the stop. */
  readonly clusterListener: PeerListener | undefined;
}

/**
 * Others take over while this node still answers; clients get their answers; the others go on without this node before it falls silent. Only then is
 * anything closed, under nobody's feet.
 */
async function stop(
  config: ServerConfig,
  { clock }: ServerPorts,
  { broker, listener, controller, clusterListener }: Leaving,
  parts: Parts,
): Promise<void> {
  const untilMs = clock.monotonicMs() + config["shutdown.grace.ms"];
  const leftMs = () => Math.max(0, untilMs - clock.monotonicMs());
  await broker?.drain(leftMs());
  await listener?.drain(leftMs());
  if (clusterListener !== undefined) {
    await controller?.resign();
    // Who stays the active one has nobody left who could go on.
    if (controller?.leadership.kind !== "leader") {
      clusterListener.endPresence();
      await broker?.waitForRelease();
    }
  }
  await parts.close();
}

/** The cluster as this node's broker reaches it: its own controller by a call, the others through the transport. */
function clusterOf(
  controller: Controller | undefined,
  nodeId: number,
  voters: ReturnType<typeof votersOf>,
  peers: Peers | undefined,
): Parameters<typeof createBroker>[2] {
  const own = controller === undefined ? [] : [{ nodeId, api: controller.api }];
  const others = voters.filter((voter) => controller === undefined || voter.nodeId !== nodeId);
  return {
    controllers: [
      ...own,
      ...others.map((voter) => ({ nodeId: voter.nodeId, api: peers!.connect(voter.address, voter.nodeId).controller })),
    ],
    metadata: controller === undefined ? undefined : (listener) => controller.follow(listener),
    isLed: () => controller === undefined || isLed(controller.leadership),
    connect: peers?.connect,
    voters,
  };
}

function isLed(leadership: Controller["leadership"]): boolean {
  return leadership.kind === "leader" || (leadership.kind === "follower" && leadership.leader !== undefined);
}

async function listenForPeers(
  config: ServerConfig,
  { clock, logger, metrics, loadNetwork }: ServerPorts,
  identity: PeerIdentity,
  offered: { readonly quorum: Quorum | undefined; readonly controller: Controller | undefined; readonly broker: Broker | undefined },
): Promise<PeerListener> {
  const address = config["cluster.listener"];
  const api = peerApi(offered, { incarnation: identity.incarnation, featureLevels: reportedFeatureLevels(config) });
  return servePeers({ network: await loadNetwork(), clock, logger, metrics, identity, address, api });
}

async function listenForClients(
  config: ServerConfig,
  { clock, logger, metrics, loadNetwork }: ServerPorts,
  broker: Broker,
  health: Health,
): Promise<GrpcListener> {
  const [door, ...furtherDoors] = config.listener.map((address, at) => ({ address, api: broker.api(at), groups: broker.groupApi(at) }));
  const limits = transportLimits(config);
  return serveGrpc({ ...door!, furtherDoors, network: await loadNetwork(), limits, health, clock, logger, metrics });
}

async function serveHttp(
  config: ServerConfig,
  { logger }: ServerPorts,
  hooks: ServerHooks,
  { logs, health, broker }: { readonly logs: LogStore; readonly broker: Broker | undefined; readonly health: Health },
): Promise<HttpListener | undefined> {
  const address = config["http.listener"];
  if (address === "" || hooks.serveHttp === undefined) return undefined;
  return hooks.serveHttp(address, {
    logger,
    exposeMetrics: hooks.exposeMetrics ?? (async () => ({ contentType: "text/plain", text: "" })),
    readiness: () => [
      ...readinessChecks({ isServing: health.isServing, logs, loopDelayMs: hooks.loopDelayMs?.() }),
      ...(config.roles.includes("controller") ? [] : [{ name: "metadata", problem: broker?.orphaned?.message }]),
    ],
  });
}

function foreignMetadata(clusterId: string, metadataClusterId: string): DataDirectoryError {
  const what = `the data directory belongs to cluster ${clusterId}, the metadata in it to ${metadataClusterId}; put back the folder that belongs here`;
  return new DataDirectoryError("other-cluster", what);
}
