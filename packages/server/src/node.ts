// Runs a server on Node, with real ports, HTTP probes and fatal error handling.
// Signals and console output belong to packages/cli.

import { isIPv6 } from "node:net";
import { CorruptionError, enabledProtocols, type ServerConfig } from "@varve/model";
import type { MessageNetwork, ObjectStore } from "@varve/runtime";
import {
  cgroupCores,
  LoopDelay,
  loadLevel,
  loopDelayWindowMs,
  nodeCompression,
  nodeHashing,
  nodeHeapGauge,
  nodeHttpPost,
  nodeLogger,
  nodeMetrics,
  nodePorts,
  onUncaughtError,
  readSystemFile,
  startBufferCollector,
  startMallocTrim,
  stopPretenuring,
  tuneHeapGrowth,
} from "@varve/runtime/node";
import { loadGrpcNetwork, loadHttp2Network } from "@varve/transport-grpc";
import { startServer } from "./compose.ts";
import { ConfigError } from "./config/config-error.ts";
import type { RunningServer } from "./contract.ts";
import { type ExitReason, exitCodes } from "./exit-codes.ts";
import type { ServeGateway } from "./gateways.ts";
import { serveHttp } from "./http/listener.ts";
import { chooseDataPath } from "./node/data-path.ts";
import { measureMemory } from "./node/memory.ts";
import type { Environment } from "./node/object-store/s3-credentials.ts";
import { limitSockets } from "./node/socket-limits.ts";
import type { Observed } from "./observed.ts";
import type { Siblings } from "./siblings.ts";

export interface NodeServerOptions {
  readonly config: ServerConfig;
  /** Whether to write human-readable logs instead of JSON. */
  readonly pretty: boolean;
  /** The release that the node reports. */
  readonly version?: string;
  readonly siblings?: Siblings | undefined;
}

/** How long an event loop stall counts against the node's readiness. */
const readinessWindowMs = 5_000;

/**
 * Opens the object store that `remote.storage.url` names.
 * @throws {ConfigError}
 */
export async function loadObjectStore(config: ServerConfig, environment: Environment): Promise<ObjectStore> {
  return (await import("./node/object-store/open.ts")).openObjectStore(config, environment);
}

/**
 * Starts a server in this Node process, and resolves once it is serving. A disk failure, violated invariant or
 * uncaught error ends the process with the matching exit code.
 * @throws {ConfigError} if a file that a setting names, `data.path` or LevelDB is unusable; otherwise as
 * `startServer`.
 */
export async function startNodeServer(
  { config, pretty, version, siblings }: NodeServerOptions,
  signal: AbortSignal,
): Promise<RunningServer> {
  await loadLevel().catch((cause: Error) => {
    throw new ConfigError(cause.message, { cause });
  });
  const level = config["log.level"];
  const output = nodeLogger({ level, descriptor: 2, pretty });
  const logger = siblings === undefined ? output : output.with({ loggedBy: config["node.id"] });
  const metrics = nodeMetrics();
  const fatal = (reason: ExitReason, error: Error) => {
    logger.error(exitCodes[reason].about, { error });
    logger.flush();
    process.exit(exitCodes[reason].code);
  };
  onUncaughtError((error) => fatal(error instanceof CorruptionError ? "corrupt" : "failed", error));
  const loopDelay = new LoopDelay();
  loopDelay.start();
  metrics.gauge(
    { name: "varve_loop_delay_seconds", help: "Event loop delay, 99th percentile since the last scrape." },
    () => loopDelay.takePercentileMs() / 1000,
  );
  const loopDelayMs = (windowMs = readinessWindowMs) => loopDelay.maxMs(performance.now(), windowMs);
  metrics.gauge(
    { name: "varve_loop_delay_max_seconds", help: "Longest event loop stall in the last minute." },
    () => loopDelayMs(loopDelayWindowMs) / 1000,
  );
  const memoryCapacity = measureMemory(metrics, siblings?.brokerCount ?? 1, config["memory.bytes"]);
  let network: Promise<MessageNetwork> | undefined;
  const loadNetwork = () => {
    const load = config["controller.quorum.voters"].length === 0 ? loadHttp2Network : loadGrpcNetwork;
    network ??= load();
    return network;
  };
  // While LevelDB opens on another thread, load the network code and warm up Node's address check
  // (5 ms). A load failure surfaces later, in `startServer`.
  const whileStoreOpens = () =>
    void loadNetwork()
      .then(() => isIPv6("::1"))
      .catch(() => {});
  const stopped = new AbortController();
  const isSecured = config["tls.cert.file"] !== "" || config["access.control"] !== "off";
  const security = isSecured
    ? await (await import("./node/security-ports.ts")).loadSecurityPorts(config, { logger, metrics }, stopped.signal)
    : undefined;
  const objectStore =
    config["remote.storage.url"] !== "" && config.roles.includes("broker")
      ? await loadObjectStore(config, process.env)
      : undefined;
  const dataPath = chooseDataPath(config["data.path"], logger, metrics);
  const ports = nodePorts({
    dataFolder: config["data.dir"],
    compression: nodeCompression,
    logger,
    metrics,
    dataPath,
    whileStoreOpens,
  });
  limitSockets(config, ports);
  const serveGateway: ServeGateway = async (options) => (await import("@varve/gateway-http")).serveGateway(options);
  const setLogLevel = (next: typeof level) => logger.setLevel(next);
  // A quieter level must not silence the audit records that go to this log.
  const audited = security && { ...security, auditLogger: security.auditLogger ?? logger.atLevel(level) };
  const serveProbes = (address: string, observed: Observed) =>
    siblings === undefined ? serveHttp(address, observed) : siblings.serveHttp(address, observed, serveHttp);
  const hooks = {
    fatal,
    serveHttp: serveProbes,
    serveGateway,
    exposeMetrics: () => metrics.expose(),
    processUsage() {
      const { userCPUTime, systemCPUTime, fsRead, fsWrite } = process.resourceUsage();
      // Linux counts blocks of 512 bytes. Other systems count operations, which understates the work.
      const diskBytes = 512 * (fsRead + fsWrite);
      const busyMs = performance.eventLoopUtilization().active;
      return { cpuMs: (userCPUTime + systemCPUTime) / 1000, busyMs, diskBytes, coresMax: cgroupCores(readSystemFile) };
    },
    loopDelayMs,
    memoryCapacity,
    heapGauge: nodeHeapGauge(),
    setLogLevel,
  };
  const serverPorts = {
    ...ports,
    loadNetwork,
    objectStore,
    post: nodeHttpPost,
    hashing: nodeHashing,
    security: audited,
    ...siblings?.sharePorts({ tcp: ports.tcp, loadNetwork }),
  };
  const server = await startServer(config, serverPorts, { ...hooks, version, siblings }, signal);
  startBufferCollector();
  startMallocTrim(dataPath);
  tuneHeapGrowth();
  if (enabledProtocols(config).length > 0) stopPretenuring();
  const { stop } = server;
  return Object.assign(server, { stop: () => stop().finally(() => stopped.abort()) });
}
