// Starts a server's components in dependency order and stops them in reverse. Runs on any ports:
// Node's (node.ts) or the simulator's.

import type { PeerIdentity } from "@varve/api";
import { type Broker, createBroker } from "@varve/broker";
import { type Controller, openQuorum, type Quorum, startController } from "@varve/controller";
import {
  DataDirectoryError,
  HighWatermarkCheckpoint,
  type LogStore,
  type LogStoreOptions,
  openLogStore,
} from "@varve/log";
import type { MetadataImage } from "@varve/metadata";
import { featureLevels, type ServerConfig, uuidToText } from "@varve/model";
import { DiskError } from "@varve/runtime";
import type { AccessControl } from "@varve/security";
import { connectPeers, Health, type PeerListener, type Peers, servePeers } from "@varve/transport-grpc";
import { createAccessControl, followAccess } from "./access.ts";
import { advertisedAddresses } from "./advertised.ts";
import { type ClientListeners, listenForClients } from "./client-listeners.ts";
import { votersOf } from "./config/voters.ts";
import type { ExitReason } from "./exit-codes.ts";
import { reportedFeatureLevels, watchFeatureLevel } from "./feature-level.ts";
import { Gateways, type ServeGateway } from "./gateways.ts";
import { exportHealth } from "./health-metrics.ts";
import type { HttpListener, Observed } from "./observed.ts";
import { peerApi } from "./peer-api.ts";
import { readinessChecks } from "./readiness.ts";
import { RelayEndpoint } from "./relay/endpoint.ts";
import { reportSlowRecovery } from "./report-slow-recovery.ts";
import type { ServerPorts } from "./server-ports.ts";
import type { ServerView } from "./server-view.ts";
import { brokerOptions, controllerOptions, logStoreOptions, quorumOptions } from "./settings.ts";
import { createSuperUser } from "./super-user.ts";
import { viewOf } from "./view-of.ts";
import { waitForDiskSpace } from "./wait-for-disk-space.ts";

export interface ServerHooks {
  /** Must end the process at once, without a shutdown or any further response. */
  readonly fatal: (reason: ExitReason, error: Error) => void;
  /** Serves health and metrics; omit to disable HTTP. */
  readonly serveHttp?: (address: string, observed: Observed) => Promise<HttpListener>;
  /** Serves `gateway.listener`; omit to ignore that setting. */
  readonly serveGateway?: ServeGateway;
  /** Renders the response to a metrics scrape. */
  readonly exposeMetrics?: () => Promise<{ readonly contentType: string; readonly text: string }>;
  /** The longest recent event loop stall. */
  readonly loopDelayMs?: () => number;
  /** Lets the simulator reach the journal's bulk paths with small batches. */
  readonly journalTuning?: LogStoreOptions["tuning"];
}

export interface RunningServer {
  readonly clusterId: string;
  /** The first of `addresses`, the bound gRPC listeners. Empty on a controller-only node. */
  readonly address: string;
  readonly addresses: readonly string[];
  /** The bound Kafka listeners. */
  readonly kafkaAddresses: readonly string[];
  readonly httpAddress: string | undefined;
  /** The bound `gateway.listener`. */
  readonly gatewayAddress: string | undefined;
  /** Whether the previous run shut down cleanly. */
  readonly startedClean: boolean;
  readonly partitionCount: number;
  /** Read-only access to the node's state. */
  readonly view: ServerView;
  /** Hands over leaderships and finishes requests within `shutdown.grace.ms`, then syncs and closes. */
  stop(): Promise<void>;
}

/** Closes components in the reverse order of their start. */
class Components {
  readonly #closes: (() => Promise<void> | void)[] = [];

  add<Part>(component: Part, close: (component: Part) => Promise<void> | void): Part {
    this.#closes.push(() => close(component));
    return component;
  }

  async close(): Promise<void> {
    for (const close of this.#closes.splice(0).reverse()) await close();
  }
}

/**
 * Resolves once the server is serving. Waits for free disk space and, in a cluster, for a quorum.
 * @throws {DataDirectoryError} if the directory belongs to another process, node or cluster.
 * @throws {CorruptionError} if stored data is corrupt.
 * @throws {Error} if an address is in use; the signal's reason.
 */
export async function startServer(
  config: ServerConfig,
  ports: ServerPorts,
  hooks: ServerHooks,
  signal: AbortSignal,
): Promise<RunningServer> {
  const components = new Components();
  try {
    return await start(config, ports, hooks, signal, components);
  } catch (error) {
    await components.close();
    throw error;
  }
}

async function start(
  config: ServerConfig,
  ports: ServerPorts,
  hooks: ServerHooks,
  signal: AbortSignal,
  components: Components,
): Promise<RunningServer> {
  const { logger, entropy, clock } = ports;
  const onStorageFailure = (error: Error) =>
    hooks.fatal(error instanceof DiskError && error.kind === "no-space" ? "diskFull" : "diskFailed", error);
  const access = components.add(createAccessControl(config, ports), closeComponent);
  await waitForDiskSpace(ports, config["disk.free.bytes"], signal);
  const storeOptions = { ...logStoreOptions(config, onStorageFailure), tuning: { ...hooks.journalTuning } };
  const opening = openLogStore(ports, storeOptions, signal);
  const logs = components.add(await reportSlowRecovery(ports, opening), (store) => store.close());
  const { clusterId, nodeId } = logs.identity;
  const reachedAt = config["advertised.cluster.listener"] || config["cluster.listener"];
  const identity: PeerIdentity = { clusterId, nodeId, incarnation: uuidToText(entropy.bytes(16)), address: reachedAt };
  const voters = votersOf(config);

  const peers =
    voters.length === 0
      ? undefined
      : components.add(
          connectPeers({
            network: await ports.loadNetwork(),
            clock,
            logger,
            identity,
            tls: ports.security?.tls?.cluster,
          }),
          closeComponent,
        );
  let broker: Broker | undefined;
  const replicas = () => broker?.partitions() ?? [];
  const checkpoint =
    peers &&
    components.add(
      await HighWatermarkCheckpoint.open(ports, { logs, replicas, onDiskFailure: onStorageFailure }),
      closeComponent,
    );
  const quorum = config.roles.includes("controller")
    ? components.add(await openQuorum(ports, quorumOptions(config, voters, peers?.connect)), closeComponent)
    : undefined;
  const featureLevelMax = reportedFeatureLevels(config).max;
  const controller =
    quorum &&
    components.add(
      startController(quorum, ports, {
        ...controllerOptions(config, peers?.connect),
        clusterId,
        featureLevelMax,
        onStorageFailure,
      }),
      closeComponent,
    );
  const imageListeners = [watchFeatureLevel(ports, logs), followAccess(access)];
  const onImage = (image: MetadataImage) => {
    for (const listener of imageListeners) listener(image);
  };
  controller?.follow(onImage);
  broker = config.roles.includes("broker")
    ? components.add(
        createBroker(ports, logs, clusterOf(controller, nodeId, voters, peers), {
          ...brokerOptions(config, identity),
          checkpoint,
          onImage,
        }),
        closeComponent,
      )
    : undefined;
  const relay = new RelayEndpoint(identity);
  const clusterListener =
    peers &&
    components.add(await listenForPeers(config, ports, identity, relay, { quorum, controller, broker }), (listener) =>
      listener.close(0),
    );
  await controller?.whenReady(signal);
  const known = controller?.image.clusterId;
  if (known !== undefined && known !== clusterId) throw foreignMetadata(clusterId, known);

  const health = new Health();
  const loadGateway = async () => (await gateways!.loadGrpc()).route;
  const listener =
    broker &&
    components.add(await listenForClients(config, ports, { broker, access, health, relay, loadGateway }), (open) =>
      open.drain(0),
    );
  const gateways = broker && components.add(new Gateways(config, ports, { broker, access, relay }), closeComponent);
  const addresses = listener?.grpcAddresses ?? [];
  const kafkaAddresses = listener?.kafkaAddresses ?? [];
  const clusterAddress = config["advertised.cluster.listener"] || (clusterListener?.address ?? "");
  const advertised = advertisedAddresses(config, { addresses, kafkaAddresses }, clusterAddress, logger);
  // Registration needs the bound addresses. Requests are rejected until the broker has started.
  const [brokerStart, httpStart] = await Promise.allSettled([
    broker?.start(advertised, signal),
    serveHttp(config, ports, hooks, { logs, health, broker, access }),
  ]);
  const http = httpStart.status === "fulfilled" ? httpStart.value : undefined;
  if (http !== undefined) components.add(http, closeComponent);
  for (const result of [brokerStart, httpStart]) if (result.status === "rejected") throw result.reason;
  if (broker !== undefined)
    await createSuperUser(
      config,
      ports,
      broker,
      components.add(new AbortController(), (closing) => closing.abort()).signal,
    );
  health.set(true);
  if (hooks.serveGateway !== undefined) await gateways?.listen(hooks.serveGateway);
  if (broker !== undefined && kafkaAddresses.length > 0 && broker.image.featureLevel < featureLevels.namedListeners) {
    logger.info(
      `Kafka clients are served once all nodes are up and the cluster reaches feature level ${featureLevels.namedListeners}`,
    );
  }
  const summary = {
    node: nodeId,
    cluster: clusterId,
    partitions: broker?.partitionCount ?? 0,
    clean: logs.startedClean,
  };
  logger.info("serving", { address: addresses[0] ?? clusterAddress, ...summary });

  let stopping: Promise<void> | undefined;
  return {
    clusterId,
    address: addresses[0] ?? "",
    addresses,
    kafkaAddresses,
    httpAddress: http?.address,
    gatewayAddress: gateways?.httpAddress,
    startedClean: logs.startedClean,
    get partitionCount() {
      return broker?.partitionCount ?? 0;
    },
    get view() {
      return viewOf(identity, broker, controller);
    },
    stop() {
      const hasOthers = voters.some((voter) => voter.nodeId !== nodeId);
      stopping ??= stop(
        config,
        ports,
        { broker, gateways, listener, controller, clusterListener: hasOthers ? clusterListener : undefined },
        components,
      );
      return stopping;
    },
  };
}

function closeComponent(component: { close(): Promise<void> | void }): Promise<void> | void {
  return component.close();
}

/** The components involved in a graceful shutdown. */
interface ShutdownTargets {
  readonly broker: Broker | undefined;
  readonly gateways: Gateways | undefined;
  readonly listener: ClientListeners | undefined;
  readonly controller: Controller | undefined;
  /** Undefined if there is no other controller to notify. */
  readonly clusterListener: PeerListener | undefined;
}

/** Hands over leaderships, finishes client requests and waits to be fenced before closing anything. */
async function stop(
  config: ServerConfig,
  { clock }: ServerPorts,
  { broker, gateways, listener, controller, clusterListener }: ShutdownTargets,
  components: Components,
): Promise<void> {
  const untilMs = clock.monotonicMs() + config["shutdown.grace.ms"];
  const leftMs = () => Math.max(0, untilMs - clock.monotonicMs());
  // The gateway's requests need the broker, and must leave it time to hand over its leaderships.
  await gateways?.drain(leftMs() / 2);
  await broker?.drain(leftMs());
  await listener?.drain(leftMs());
  if (clusterListener !== undefined) {
    await controller?.resign();
    // A controller that still leads found no successor, so there is nothing to wait for.
    if (controller?.leadership.kind !== "leader") {
      clusterListener.endPresence();
      await broker?.waitForRelease();
    }
  }
  await components.close();
}

/** Gives the broker direct calls to a local controller, and connections to remote ones. */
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
    hasQuorumLeader: () => controller === undefined || hasQuorumLeader(controller.leadership),
    connect: peers?.connect,
    voters,
  };
}

function hasQuorumLeader(leadership: Controller["leadership"]): boolean {
  return leadership.kind === "leader" || (leadership.kind === "follower" && leadership.leader !== undefined);
}

async function listenForPeers(
  config: ServerConfig,
  { clock, logger, metrics, loadNetwork, security }: ServerPorts,
  identity: PeerIdentity,
  relay: RelayEndpoint,
  roles: {
    readonly quorum: Quorum | undefined;
    readonly controller: Controller | undefined;
    readonly broker: Broker | undefined;
  },
): Promise<PeerListener> {
  const address = config["cluster.listener"];
  const api = peerApi(roles, { incarnation: identity.incarnation, featureLevels: reportedFeatureLevels(config) });
  const network = relay.clusterNetwork(await loadNetwork());
  return servePeers({ network, clock, logger, metrics, identity, address, api, tls: security?.tls?.cluster });
}

async function serveHttp(
  config: ServerConfig,
  { disk, logger, metrics, security }: ServerPorts,
  hooks: ServerHooks,
  {
    logs,
    health,
    broker,
    access,
  }: {
    readonly logs: LogStore;
    readonly broker: Broker | undefined;
    readonly health: Health;
    readonly access: AccessControl;
  },
): Promise<HttpListener | undefined> {
  const address = config["http.listener"];
  if (address === "" || hooks.serveHttp === undefined) return undefined;
  const readiness = () => [
    ...readinessChecks({ isServing: health.isServing, logs, loopDelayMs: hooks.loopDelayMs?.() }),
    ...(config.roles.includes("controller") ? [] : [{ name: "metadata", problem: broker?.orphaned?.message }]),
  ];
  exportHealth({ disk, metrics }, readiness);
  return hooks.serveHttp(address, {
    logger,
    tls: security?.tls?.clients,
    gatekeeper: access.bareGatekeeper(),
    exposeMetrics: hooks.exposeMetrics ?? (async () => ({ contentType: "text/plain", text: "" })),
    readiness,
  });
}

function foreignMetadata(clusterId: string, metadataClusterId: string): DataDirectoryError {
  const what = `the data directory belongs to cluster ${clusterId}, the metadata in it to ${metadataClusterId}; restore this node's own controller directory`;
  return new DataDirectoryError("other-cluster", what);
}
