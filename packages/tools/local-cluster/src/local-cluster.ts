// A cluster on one machine: a locked directory with a subdirectory and a supervised process per
// node. Used by `varve up`, `npm start` and tests.

import { mkdirSync } from "node:fs";
import { loopbackHosts, type NodeId } from "@varve/model";
import type { DiskLock } from "@varve/runtime";
import { retryWhileHeld } from "@varve/runtime/node";
import { generateClusterId } from "./cluster-id.ts";
import { claimDirectory, stopOrphans } from "./directory-lock.ts";
import { LocalClusterError } from "./error.ts";
import { freePort, isFree } from "./free-ports.ts";
import {
  bootstrapOf,
  gatewayUrlOf,
  kafkaBootstrapOf,
  type LocalLayout,
  type LocalNode,
  remoteDirectory,
  rolesOf,
  serverArguments,
} from "./layout.ts";
import { hasRandomPorts, type PortChoice, withPorts } from "./optional-ports.ts";
import { PortReservations } from "./port-reservations.ts";
import { type ProtocolChoice, withProtocols } from "./protocol-ports.ts";
import type { LocalSecurity } from "./security-files.ts";
import {
  markNewCluster,
  readLayout,
  readProcesses,
  removeProcesses,
  unmarkNewCluster,
  writeLayout,
  writeProcesses,
} from "./state-files.ts";
import { removeStopRequest, StopRequestWatcher } from "./stop-request.ts";
import type { Program } from "./supervisor/node-process.ts";
import type { NodeEvent } from "./supervisor/supervised-node.ts";
import { Supervisor } from "./supervisor/supervisor.ts";

export interface LocalClusterOptions {
  /** The data directory; created if missing. */
  readonly folder: string;
  /** Number of brokers. If given, it must match that of an existing cluster. */
  readonly brokers: number | undefined;
  /** Runs the controllers of a new cluster as separate processes. */
  readonly areRolesApart: boolean;
  /** The first port that a new cluster tries; 0 picks random ports. */
  readonly port: number;
  /** The first port for Kafka clients. If omitted, a new cluster serves none and an existing one stays as it is. */
  readonly kafkaPort?: PortChoice | undefined;
  /**
   * The first port for the HTTP API and the console. If omitted, a new cluster serves neither and an existing one
   * stays as it is.
   */
  readonly gatewayPort?: PortChoice | undefined;
  /** The protocol gateways to serve. If omitted, an existing cluster keeps its own. */
  readonly protocols?: ProtocolChoice | undefined;
  /**
   * The rules that choose a topic for each message of the protocol gateways, as `FILTER=TOPIC` with an MQTT filter
   * (the setting `gateway.routes`). If omitted, an existing cluster keeps its own.
   */
  readonly routes?: readonly string[] | undefined;
  /** Turns on TLS and logins for a new or existing cluster. One that was secured stays so without this option. */
  readonly isSecure?: boolean;
  /** Gives the cluster an object store for tiered storage in its directory. A cluster that has one keeps it. */
  readonly isTiered?: boolean;
  /** Creates or renews the certificates and the password of a secure cluster before its nodes start. */
  readonly openSecurity?: (
    directory: string,
    layout: LocalLayout,
    environment: ReadonlyMap<string, string>,
  ) => Promise<LocalSecurity>;
  /** How to run `varve`. Its environment also locates the profiles file. */
  readonly program: Program;
  /** Makes nodes write readable log lines instead of JSON. */
  readonly isPretty: boolean;
  readonly tell: (nodeId: NodeId, event: NodeEvent) => void;
  readonly say: (line: string) => void;
}

const defaultBrokerCount = 3;
/** The default ports of `listener` and `http.listener`. */
const [defaultPort, defaultHttpPort] = [7_070, 9_644];

export class LocalCluster {
  readonly folder: string;
  readonly layout: LocalLayout;
  readonly supervisor: Supervisor;
  /** How clients log in to the cluster. Undefined for one without TLS and logins. */
  readonly security: LocalSecurity | undefined;
  readonly #lock: DiskLock;
  readonly #reservations: PortReservations;
  readonly #stopRequests: StopRequestWatcher;
  /**
   * Settles when the pending updates of the state files are done. An update waits while another program holds a
   * file.
   */
  #updates: Promise<unknown> = Promise.resolve();

  private constructor(
    { folder, program, isPretty, tell }: LocalClusterOptions,
    layout: LocalLayout,
    lock: DiskLock,
    reservations: PortReservations,
    stopRequests: StopRequestWatcher,
    security?: LocalSecurity,
  ) {
    this.folder = folder;
    this.layout = layout;
    this.security = security;
    this.#lock = lock;
    this.#reservations = reservations;
    this.#stopRequests = stopRequests;
    const extra = isPretty ? ["--pretty"] : [];
    const nodes = layout.nodes.map((node) => ({
      nodeId: node.nodeId,
      args: [...serverArguments(folder, layout, node), ...extra],
    }));
    // A variable, unlike a flag, can be overridden by the user's own.
    const autoCreation = this.kafkaBootstrap === undefined ? {} : { VARVE_AUTO_CREATE_TOPICS_ENABLE: "true" };
    const mirrorSources = { VARVE_MIRROR_ALLOWED_HOSTS: loopbackHosts.join(",") };
    const environment = { ...autoCreation, ...mirrorSources, ...program.environment };
    this.supervisor = new Supervisor({ ...program, environment }, nodes, (nodeId, event) => {
      if (event.kind === "started" || event.kind === "serving") this.#updateFile(() => this.#writeProcesses());
      if (event.kind === "serving") this.#updateFile(() => unmarkNewCluster(folder));
      tell(nodeId, event);
    });
  }

  /**
   * Locks the directory and loads or creates the layout. Starts no nodes.
   * @throws {LocalClusterError}
   */
  static async open(options: LocalClusterOptions): Promise<LocalCluster> {
    const { folder, kafkaPort, gatewayPort, say } = options;
    mkdirSync(folder, { recursive: true });
    const lock = await claimDirectory(folder);
    const reservations = new PortReservations();
    let stopRequests: StopRequestWatcher | undefined;
    try {
      // A leftover request was meant for an earlier process, even if that had the same pid.
      await removeStopRequest(folder);
      stopRequests = new StopRequestWatcher(folder);
      // Record this pid for `varve down`, keeping the old node pids so that orphans can be stopped.
      await retryWhileHeld(async () => writeProcesses(folder, readProcesses(folder)?.nodes ?? []));
      const existing = readLayout(folder);
      if (existing !== undefined) await stopOrphans(folder, existing, say);
      const base =
        existing === undefined ? await newLayout(options, reservations) : await reuseLayout(existing, options);
      const isRandom = existing === undefined ? options.port === 0 : hasRandomPorts(existing);
      const withKafka = await withPorts(base, "kafka", kafkaPort, isRandom, reservations);
      const withGateway = await withPorts(withKafka, "gateway", gatewayPort, isRandom, reservations);
      const layout: LocalLayout = {
        ...(await withProtocols(withGateway, options.protocols, isRandom, reservations)),
        ...(options.routes && { routes: options.routes }),
        ...(options.isSecure && { isSecure: true }),
        ...(options.isTiered && { isTiered: true }),
      };
      // A cluster that is opened again has kept the random ports of its earlier run.
      for (const { ports } of isRandom ? layout.nodes : [])
        for (const port of Object.values(ports)) await reservations.reserve(port);
      if (layout.isTiered && !existing?.isTiered) mkdirSync(remoteDirectory(folder), { recursive: true, mode: 0o700 });
      await retryWhileHeld(async () => writeLayout(folder, layout));
      if (existing === undefined) markNewCluster(folder);
      const security =
        layout.isSecure &&
        (await options.openSecurity?.(folder, layout, new Map(Object.entries(options.program.environment))));
      return new LocalCluster(options, layout, lock, reservations, stopRequests, security);
    } catch (error) {
      stopRequests?.close();
      await reservations.releaseAll();
      await lock.release();
      throw error;
    }
  }

  /** Aborts when `varve down` asks for a stop without SIGTERM. The cluster's owner must then call `stop`. */
  get stopRequested(): AbortSignal {
    return this.#stopRequests.signal;
  }

  /** The addresses to pass to `connect`. */
  get bootstrap(): string {
    return bootstrapOf(this.layout);
  }

  /** `bootstrap.servers` for Kafka clients; undefined if the cluster does not serve them. */
  get kafkaBootstrap(): string | undefined {
    return kafkaBootstrapOf(this.layout);
  }

  /** The first broker's HTTP API and console; undefined if the cluster does not serve them. */
  get gatewayUrl(): string | undefined {
    return gatewayUrlOf(this.layout, this.layout.nodes[0]!);
  }

  /** Gracefully stops the brokers, then the controller-only nodes, and releases the ports and the lock. */
  async stop(graceMs: number): Promise<void> {
    const isBroker = ({ roles }: LocalNode) => roles.includes("broker");
    const { nodes } = this.layout;
    await this.supervisor.stop(idsOf(nodes.filter(isBroker)), graceMs);
    await this.supervisor.stop(idsOf(nodes.filter((node) => !isBroker(node))), graceMs);
    await this.#updates;
    await retryWhileHeld(async () => removeProcesses(this.folder));
    this.#stopRequests.close();
    await this.#reservations.releaseAll();
    await this.#lock.release();
  }

  /** Runs `update` at once, and repeats it in the background while Windows reports its file as held. */
  #updateFile(update: () => void): void {
    const updated = retryWhileHeld(async () => update());
    this.#updates = this.#updates.then(() => updated);
  }

  #writeProcesses(): void {
    const nodes = this.supervisor.nodeIds.flatMap((nodeId) => {
      const pid = this.supervisor.pidOf(nodeId);
      return pid === undefined ? [] : [{ nodeId, pid }];
    });
    try {
      writeProcesses(this.folder, nodes);
    } catch (error) {
      // On a full disk, keep the old file: it has this supervisor's pid and is rewritten once a
      // node serves.
      const { code } = error as NodeJS.ErrnoException;
      if (code !== "ENOSPC" && code !== "EDQUOT") throw error;
    }
  }
}

function idsOf(nodes: readonly LocalNode[]): readonly NodeId[] {
  return nodes.map(({ nodeId }) => nodeId);
}

async function newLayout(
  { brokers = defaultBrokerCount, areRolesApart, port }: LocalClusterOptions,
  reservations: PortReservations,
): Promise<LocalLayout> {
  const taken = new Set<number>();
  const planned = rolesOf(brokers, areRolesApart);
  const ports: Omit<LocalNode["ports"], "http">[] = [];
  for (const { roles } of planned) {
    const client = roles.includes("broker") ? { client: await freePort(port, taken, reservations) } : {};
    ports.push({ ...client, ...(planned.length > 1 && { cluster: await freePort(port, taken, reservations) }) });
  }
  // Another `port` moves the probes and metrics too, to the ports that follow the others.
  const httpPort = port === defaultPort ? defaultHttpPort : port;
  const nodes: LocalNode[] = [];
  for (const [at, node] of planned.entries())
    nodes.push({ ...node, ports: { ...ports[at], http: await freePort(httpPort, taken, reservations) } });
  return { clusterId: generateClusterId(), nodes };
}

/**
 * Returns an existing cluster's layout, with occupied ports replaced.
 * @throws {LocalClusterError} if the options conflict with it.
 */
async function reuseLayout(
  layout: LocalLayout,
  { folder, brokers, areRolesApart }: LocalClusterOptions,
): Promise<LocalLayout> {
  const { nodes } = layout;
  const count = nodes.filter(({ roles }) => roles.includes("broker")).length;
  if (
    (brokers !== undefined && brokers !== count) ||
    (areRolesApart && !nodes.some(({ roles }) => !roles.includes("broker")))
  ) {
    throw new LocalClusterError(
      "usage",
      `the cluster in ${folder} has ${nodes.map((node) => `node ${node.nodeId} (${node.roles.join(", ")})`).join(", ")}; omit --nodes and --roles-apart to start it, name another --data-dir, or delete it with \`varve reset\``,
    );
  }
  const taken = new Set(nodes.flatMap(({ ports }) => Object.values(ports)));
  const updated: LocalNode[] = [];
  for (const node of nodes) {
    const ports = { ...node.ports };
    for (const kind of ["client", "cluster", "http", "kafka", "gateway"] as const) {
      const port = ports[kind];
      if (port !== undefined && !(await isFree(port))) ports[kind] = await freePort(port, taken);
    }
    updated.push({ ...node, ports });
  }
  return { ...layout, nodes: updated };
}
