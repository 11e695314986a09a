// Starts a server's components in dependency order and stops them in reverse. Runs on any ports:
// Node's (node.ts) or the simulator's.

import type { NodeDescription, PeerApi, PeerIdentity } from "@varve/api";
import { type Broker, createBroker, PeerTable } from "@varve/broker";
import { openQuorum, startController } from "@varve/controller";
import { DataDirectoryError, HighWatermarkCheckpoint, openLogStore } from "@varve/log";
import { emptyImage, type MetadataImage } from "@varve/metadata";
import { type ServerConfig, uuidToText } from "@varve/model";
import { anySignal, cacheScale, DiskError } from "@varve/runtime";
import { connectPeers, Health, type PeerListener, servePeers } from "@varve/transport-grpc";
import { createAccessControl, followAccess } from "./access.ts";
import { advertisedAddresses } from "./advertised.ts";
import { listenForClients } from "./client-listeners.ts";
import { ClockWatch } from "./clocks/clock-watch.ts";
import { startComparingClocks } from "./clocks/start-comparing.ts";
import { votersOf } from "./config/voters.ts";
import { descriptorBudget } from "./connection-limits.ts";
import type { RunningServer, ServerHooks } from "./contract.ts";
import { controllerBudgetOf } from "./controller-budget.ts";
import { parseCron } from "./cron/cron.ts";
import { registrationWait, reportedFeatureLevels, watchFeatureLevel } from "./feature-level.ts";
import { Gateways } from "./gateways.ts";
import { DuplicateSearch } from "./lifecycle/duplicate-id.ts";
import { NodeStatus } from "./lifecycle/node-status.ts";
import { leaveCluster, warnWhileClosing } from "./lifecycle/shutdown.ts";
import { followLogLevel } from "./log-level.ts";
import { watchMetadataLimits } from "./monitoring/metadata-limits.ts";
import { MetricTap } from "./monitoring/metric-tap.ts";
import { nodeFigures } from "./monitoring/node-figures.ts";
import { peerApi } from "./peer-api.ts";
import { AddressMonitor } from "./peers/address-monitor.ts";
import { clusterOf } from "./peers/broker-cluster.ts";
import { PeerLinks } from "./peers/peer-links.ts";
import { Probes } from "./probes.ts";
import { lazyExchangeApi, lazySchemaApi } from "./protocol-services.ts";
import { RelayEndpoint } from "./relay/endpoint.ts";
import { reportSlowRecovery } from "./report-slow-recovery.ts";
import type { ServerPorts } from "./server-ports.ts";
import { brokerOptions, controllerOptions, logStoreOptions, quorumOptions } from "./settings.ts";
import { startMirrors } from "./start-mirrors.ts";
import { createSuperUser } from "./super-user.ts";
import { viewOf } from "./view-of.ts";
import { waitForDiskSpace } from "./wait-for-disk-space.ts";

const quorumWait = "the controller quorum to elect a leader, with this node as a member";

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
 * Starts a server, and resolves once it is serving. Waits for free disk space and, in a cluster, for a quorum.
 * @throws {DataDirectoryError} if the directory belongs to another process, node or cluster.
 * @throws {ConfigError} if another process runs with this node's id.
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
    const clocks = hooks.trustsClock
      ? undefined
      : new ClockWatch(ports.clock, ports.logger, votersOf(config).length === 0);
    return await start(config, { ...ports, clock: clocks?.clock ?? ports.clock }, hooks, signal, components, clocks);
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
  clocks: ClockWatch | undefined,
): Promise<RunningServer> {
  const { logger, entropy, clock } = ports;
  const onStorageFailure = (error: Error) =>
    hooks.fatal(error instanceof DiskError && error.kind === "no-space" ? "diskFull" : "diskFailed", error);
  const access = components.add(createAccessControl(config, ports), closeComponent);
  const status = new NodeStatus({
    clock,
    entropy,
    logger,
    nodeId: config["node.id"],
    sessionTimeoutMs: config["broker.session.timeout.ms"],
    loopDelayMs: hooks.loopDelayMs,
  });
  const probes = components.add(new Probes(config, ports, hooks, status, access), closeComponent);
  // A second process for the same node finds both its port and its directory taken. The directory is
  // the cause to report, so only the attempt after locking it may fail the start.
  await probes.open().catch(() => {});
  status.waitsFor("free disk space");
  await waitForDiskSpace(ports, config["disk.free.bytes"], signal);
  status.waitsFor("log recovery");
  const storeOptions = {
    ...logStoreOptions(config, onStorageFailure),
    cacheScale: hooks.memoryCapacity ? cacheScale(hooks.memoryCapacity({ heapBytes: 0, bufferBytes: 0 })) : 1,
    promisedDescriptors: descriptorBudget(config, ports).promised,
    tuning: { ...hooks.journalTuning },
    ...(hooks.writeFilesMax !== undefined && { writeFilesMax: hooks.writeFilesMax }),
  };
  const opening = openLogStore(ports, storeOptions, signal);
  const logs = components.add(await reportSlowRecovery(ports, opening), (store) => store.close());
  await probes.open();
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
  const peerTable = peers && new PeerTable(clock, peers.connect);
  const search = { clock, identity, voters, logCount: [...logs.logs()].length };
  const duplicates = peers
    ? components.add(new DuplicateSearch({ ...search, connect: peers.connect }), closeComponent)
    : undefined;
  await duplicates?.start();
  const joining = duplicates === undefined ? signal : anySignal([signal, duplicates.found]);
  let broker: Broker | undefined;
  let gateways: Gateways | undefined;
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
        describePeer: peerTable?.describe.bind(peerTable),
        localBroker: () => broker,
        clusterId,
        featureLevelMax,
        onStorageFailure,
      }),
      closeComponent,
    );
  const imageListeners = [
    watchFeatureLevel(ports, logs),
    followAccess(access),
    followLogLevel(config, logger, hooks.setLogLevel),
  ];
  let latestImage = emptyImage;
  let imageIndex = 0;
  const onImage = (image: MetadataImage, index: number) => {
    // The local controller can lag behind the broker, and its images would bring back removed users and ACLs.
    if (index < imageIndex) return;
    imageIndex = index;
    latestImage = image;
    for (const listener of imageListeners) listener(image);
  };
  // Only members of the quorum get its log, so until then the broker follows remote controllers.
  const isMember = voters.length === 0 || [...voters, ...(quorum?.members ?? [])].some((one) => one.nodeId === nodeId);
  const metadataSource = isMember || !config.roles.includes("broker") ? controller : undefined;
  const cluster = { ...clusterOf(metadataSource, nodeId, voters, peers), peerTable };
  metadataSource?.follow(onImage);
  const tap = new MetricTap(ports.metrics);
  broker = config.roles.includes("broker")
    ? components.add(
        createBroker({ ...ports, metrics: tap }, logs, cluster, {
          ...brokerOptions(config, identity),
          checkpoint,
          processUsage: hooks.processUsage,
          memoryCapacity: hooks.memoryCapacity,
          heapGauge: hooks.heapGauge,
          isStopping: () => status.phase === "waiting" || status.phase === "leaving",
          onImage,
          callGateway: (...call) => links!.call(...call),
          clockErrorMs: () => clocks?.errorMs,
          checkClock: () => clocks?.compare(),
          startMirrors: (host) => startMirrors(host, ports, () => gateways!.protocolContext()),
          schedules: {
            parseCron,
            mayWrite: (owner, topicName) => access.mayWrite(owner, topicName),
            mayTakeName: (owner, name) => access.mayNameSchedule(owner, name),
          },
        }),
        closeComponent,
      )
    : undefined;
  if (broker !== undefined) watchMetadataLimits(broker);
  const relay = new RelayEndpoint(identity);
  const describe = (): NodeDescription => ({
    incarnation: identity.incarnation,
    featureLevels: reportedFeatureLevels(config),
    phase: status.phase,
    machineTimeMs: clocks?.clock.machineMs(),
    metadataIndex: broker?.view.confirmedIndex,
  });
  const { version = "" } = hooks;
  let protocolAddresses: RunningServer["protocolAddresses"] = {};
  const figures = nodeFigures(ports, { identity, version, broker, tap, protocolAddresses: () => protocolAddresses });
  const links: PeerLinks | undefined = broker && new PeerLinks(config, clock, { broker, connect: peers?.connect });
  const closing = components.add(new AbortController(), (closed) => closed.abort()).signal;
  const controllerBudget = controller && controllerBudgetOf(controller, config, ports, hooks, closing);
  const api = peerApi({ quorum, controller, controllerBudget, broker, figures, links }, describe);
  const clusterListener =
    peers && components.add(await listenForPeers(config, ports, identity, relay, api), (listener) => listener.close(0));
  status.waitsFor(quorumWait);
  await metadataSource?.whenReady(joining);
  const known = controller?.image.clusterId;
  if (known !== undefined && known !== clusterId) throw foreignMetadata(clusterId, known);
  if (metadataSource !== undefined) probes.admitScrapes();
  const clockWiring = { nodeId, voters, peerTable, broker, image: () => latestImage };
  if (clocks) startComparingClocks(components.add(clocks, closeComponent), ports.metrics, clockWiring);
  const keyFindings = ports.security?.verifyToken?.findings;
  if (keyFindings !== undefined) broker?.addHealthSource(keyFindings);

  const health = new Health();
  const loadGateway = async () => (await gateways!.loadGrpc()).route;
  const exchanges = lazyExchangeApi(health, ports, () => gateways!.protocolContext());
  const schemas = lazySchemaApi(health, ports, () => gateways!.protocolContext());
  const listener =
    broker &&
    components.add(
      await listenForClients(config, ports, { broker, access, health, relay, loadGateway, exchanges, schemas }),
      (open) => open.drain(0),
    );
  gateways =
    broker &&
    links &&
    listener &&
    components.add(
      new Gateways(config, ports, {
        broker,
        logs,
        access,
        relay,
        grpcMetrics: listener.grpcMetrics,
        figures,
        links,
        clusterId,
        version,
        connect: peers?.connect,
      }),
      closeComponent,
    );
  const addresses = listener?.grpcAddresses ?? [];
  const kafkaAddresses = listener?.kafkaAddresses ?? [];
  const clusterAddress = config["advertised.cluster.listener"] || (clusterListener?.address ?? "");
  const advertised = advertisedAddresses(config, { addresses, kafkaAddresses }, clusterAddress, logger);
  status.waitsFor(() => (cluster.hasQuorumLeader() ? registrationWait(latestImage) : quorumWait));
  await duplicates?.whenSearched();
  // Registration needs the bound addresses. Requests are rejected until the broker has started.
  await broker?.start(advertised, joining);
  duplicates?.close();
  probes.admitScrapes();
  const node = { logs, broker, controller, quorum, peerTable };
  components.add(status, closeComponent).join({ ...node, hasLocalMetadata: metadataSource !== undefined });
  if (broker !== undefined)
    await createSuperUser(
      config,
      ports,
      broker,
      components.add(new AbortController(), (closing) => closing.abort()).signal,
    );
  health.set(true);
  if (listener) await gateways?.listenForProtocols(listener.pool);
  protocolAddresses = gateways?.protocolAddresses ?? {};
  if (hooks.serveGateway !== undefined) await gateways?.listen(hooks.serveGateway);
  status.acceptRequests();
  const addressMonitor = broker ? components.add(new AddressMonitor(nodeId, ports, broker), closeComponent) : undefined;
  if (peers !== undefined) addressMonitor?.start();
  const summary = {
    node: nodeId,
    cluster: clusterId,
    partitions: broker?.partitionCount ?? 0,
    clean: logs.startedClean,
  };
  logger.info("serving", { address: addresses[0] ?? clusterAddress, ...summary });
  if (broker !== undefined) hooks.siblings?.onServing({ broker, logs, logger });

  let stopping: Promise<void> | undefined;
  return {
    clusterId,
    address: addresses[0] ?? "",
    addresses,
    kafkaAddresses,
    httpAddress: probes.address,
    gatewayAddress: gateways?.httpAddress,
    protocolAddresses,
    startedClean: logs.startedClean,
    get partitionCount() {
      return broker?.partitionCount ?? 0;
    },
    get view() {
      return viewOf(identity, broker, controller);
    },
    probes: status,
    stop() {
      const hasOthers = voters.some((voter) => voter.nodeId !== nodeId);
      const targets = { status, broker, gateways, listener, controller, siblings: hooks.siblings };
      stopping ??= leaveCluster(clock, config["shutdown.grace.ms"], {
        ...targets,
        clusterListener: hasOthers ? clusterListener : undefined,
      }).then(() => warnWhileClosing(ports, components.close()));
      return stopping;
    },
  };
}

function closeComponent(component: { close(): Promise<void> | void }): Promise<void> | void {
  return component.close();
}

async function listenForPeers(
  config: ServerConfig,
  { clock, logger, metrics, loadNetwork, security }: ServerPorts,
  identity: PeerIdentity,
  relay: RelayEndpoint,
  api: PeerApi,
): Promise<PeerListener> {
  const address = config["cluster.listener"];
  const network = relay.clusterNetwork(await loadNetwork());
  return servePeers({ network, clock, logger, metrics, identity, address, api, tls: security?.tls?.cluster });
}

function foreignMetadata(clusterId: string, metadataClusterId: string): DataDirectoryError {
  const what = `the data directory belongs to cluster ${clusterId}, the metadata in it to ${metadataClusterId}; restore this node's own controller directory`;
  return new DataDirectoryError("other-cluster", what);
}
