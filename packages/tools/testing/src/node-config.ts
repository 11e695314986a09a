// Builds a test node's config: production defaults, test-sized limits and timeouts, and addresses.

import {
  defaults,
  durationsInMs,
  loopbackHosts,
  type ProtocolName,
  protocolNames,
  protocols,
  type ServerConfig,
  serverConfigTable,
} from "@varve/model";

/** Settings that the cluster assigns itself. */
type ManagedSetting =
  | "node.id"
  | "cluster.id"
  | "roles"
  | "brokers"
  | "broker.port.step"
  | "data.dir"
  | "listener"
  | "advertised.listener"
  | "kafka.listener"
  | "advertised.kafka.listener"
  | "cluster.listener"
  | "advertised.cluster.listener"
  | "controller.quorum.voters"
  | "http.listener"
  | "gateway.listener"
  | `${ProtocolName}.listener`
  | "insecure"
  | `remote.storage.${"url" | "endpoint" | "region" | "addressing" | "instance.metadata.url"}`
  | `remote.storage.${"encryption" | "kms.key.id" | "class" | "part.bytes" | "proxy.url"}`
  | Extract<keyof ServerConfig, `console.oidc.${string}`>
  | Extract<keyof ServerConfig, `tls.${string}` | `sasl.oauthbearer.${string}` | `${string}.file`>;

/**
 * A test cluster's clock. "real" follows the wall clock. "virtual" advances at full speed, only
 * while the test waits for the cluster.
 */
export type Clock = "real" | "virtual";

/** Server settings, as in docs/reference/settings.md. Sizes are in bytes and times in milliseconds. */
export type NodeSettings = Partial<Omit<ServerConfig, ManagedSetting>>;

const clientPort = 7070;
const clusterPort = 7071;
const outsidePort = 7072;
const kafkaPort = 9092;

const small: NodeSettings = { "journal.file.bytes": 1_048_576, "disk.free.bytes": 0, "shutdown.grace.ms": 5_000 };

const testDefaults: Readonly<Record<Clock, NodeSettings>> = {
  // Short, since tests wait for them. That is safe on a busy machine, where cluster time slows
  // down.
  real: {
    ...small,
    "broker.session.timeout.ms": 1_500,
    "broker.heartbeat.interval.ms": 300,
    "replica.lag.time.max.ms": 2_000,
  },
  // Long, since virtual waiting is free but every heartbeat costs CPU.
  virtual: {
    ...small,
    "broker.session.timeout.ms": 10_000,
    "broker.heartbeat.interval.ms": 3_000,
    "controller.quorum.election.timeout.ms": 5_000,
  },
};

export function hostOf(node: number): string {
  return `node-${node}`;
}

/** The address for in-process clients. */
export function insideAddress(node: number): string {
  return `${hostOf(node)}:${clientPort}`;
}

/** The simulated address to which the gateway forwards the node's real port. */
export function outsideAddress(node: number): string {
  return `${hostOf(node)}:${outsidePort}`;
}

export interface NodeTopology {
  readonly node: number;
  readonly nodes: readonly number[];
  readonly clusterId: string;
  readonly clock: Clock;
  readonly isReachedFromOutside: boolean;
  readonly kafka: boolean;
  readonly http: boolean;
  readonly tiered: boolean;
  readonly enable: readonly ProtocolName[];
}

export function configOf(
  { node, nodes, clusterId, clock, isReachedFromOutside, kafka, http, tiered, enable }: NodeTopology,
  settings: NodeSettings,
): ServerConfig {
  return {
    ...defaults(serverConfigTable),
    ...testDefaults[clock],
    "auto.create.topics.enable": kafka,
    "pubsub.push.allowed.hosts": loopbackHosts,
    "mirror.allowed.hosts": loopbackHosts,
    ...settings,
    ...durationsInMs(settings),
    "node.id": node,
    "cluster.id": clusterId,
    "data.dir": "",
    "remote.storage.url": tiered ? "s3://in-memory" : "",
    "http.listener": "",
    "gateway.listener": http ? "127.0.0.1:0" : "",
    listener: [insideAddress(node), ...(isReachedFromOutside ? [outsideAddress(node)] : [])],
    "kafka.listener": kafka ? [`${hostOf(node)}:${kafkaPort}`] : [],
    ...Object.fromEntries(
      protocolNames.map((name) => [
        `${name}.listener`,
        enable.includes(name) ? `${hostOf(node)}:${protocols[name].defaultPort}` : "",
      ]),
    ),
    "cluster.listener": `${hostOf(node)}:${clusterPort}`,
    "controller.quorum.voters": nodes.length === 1 ? [] : nodes.map((id) => `${id}@${hostOf(id)}:${clusterPort}`),
  };
}
