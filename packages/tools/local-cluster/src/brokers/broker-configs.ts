// Derives the settings of each broker from those of its node.

import { join } from "node:path";
import {
  brokerIdOf,
  enabledProtocols,
  extraBrokersDirectory,
  hostOf,
  isWildcard,
  multiBrokerNodeIdMax,
  type ProtocolName,
  type ServerConfig,
} from "@varve/model";
import { configProblems } from "@varve/server";

/** The listeners whose clients dial a particular broker, so that each of a node's brokers needs a port of its own. */
const ownListeners = [
  "listener",
  "kafka.listener",
  "cluster.listener",
  "pulsar.listener",
  "pulsar.external.listener",
  "pulsar.http.listener",
] as const;

/** Returns a listener's setting key, and that of its advertised address if it has one. */
function withAdvertised(key: (typeof ownListeners)[number]) {
  return key === "pulsar.http.listener" ? [key] : [key, `advertised.${key}` as const];
}

/** The listeners on which any broker can serve any client, so that a node's brokers can share their ports. */
export function sharedListeners(node: ServerConfig): readonly `${ProtocolName}.listener`[] {
  return enabledProtocols(node).flatMap((name) => (name === "pulsar" ? [] : (`${name}.listener` as const)));
}

/** Turns a standalone node's config into that of a cluster whose only controller is the node's first broker. */
export function asClusterNode(node: ServerConfig, clusterId: string): ServerConfig {
  if (node["controller.quorum.voters"].length > 0) return node;
  return {
    ...node,
    "cluster.id": node["cluster.id"] || clusterId,
    "controller.quorum.voters": [
      `${node["node.id"]}@${node["advertised.cluster.listener"] || node["cluster.listener"]}`,
    ],
    // The gateways would otherwise wait for more nodes to replicate their topics to.
    "default.replication.factor": 1,
  };
}

/**
 * Derives the config of one of a node's brokers.
 * @param node the node's config, from `asClusterNode`.
 * @param position the broker's number within the node, from 1.
 * @param sharesPorts whether the brokers after the first open `sharedListeners` too.
 */
export function brokerConfig(node: ServerConfig, position: number, sharesPorts: boolean): ServerConfig {
  const first = { ...node, brokers: "1", "broker.host": node["broker.host"] || `node-${node["node.id"]}` };
  if (position === 1) return first;
  const offset = (position - 1) * node["broker.port.step"];
  const shift = (address: string) => address.replace(/(?<=:)0*[1-9]\d*$/, (port) => String(Number(port) + offset));
  const shifted = ownListeners.flatMap(withAdvertised).map((key) => {
    const value = node[key];
    return [key, typeof value === "string" ? shift(value) : value.map(shift)];
  });
  return {
    ...first,
    ...Object.fromEntries(shifted),
    ...Object.fromEntries(sharesPorts ? [] : sharedListeners(node).map((key) => [key, ""])),
    "node.id": brokerIdOf(node["node.id"], position),
    roles: ["broker"],
    "data.dir": join(node["data.dir"], extraBrokersDirectory, String(position)),
    // Browser logins and stream tickets are valid in one process.
    "gateway.listener": "",
    "zeromq.queue.listeners": [],
  };
}

/** Returns the reasons why a node with valid settings cannot run several brokers, at these positions from 1. */
export function multiBrokerProblems(node: ServerConfig, positions: readonly number[]): readonly string[] {
  const problems = [...nodeProblems(node)];
  if (problems.length > 0) return problems;
  const clustered = asClusterNode(node, "any");
  return [...configProblems(brokerConfig(clustered, 1, true)), ...portProblems(clustered, positions)];
}

function* nodeProblems(node: ServerConfig): Generator<string> {
  if (!node.roles.includes("broker")) yield "roles must include broker";
  if (node["node.id"] > multiBrokerNodeIdMax) yield `node.id must be at most ${multiBrokerNodeIdMax}`;
  if (node["tls.cert.file"] !== "" && node["tls.ca.file"] === "")
    yield `the brokers verify each other over TLS, so set tls.ca.file, and use a certificate from \`varve cert node ${node["node.id"]}\` as tls.cert.file or tls.cluster.cert.file`;
  const isStandalone = node["controller.quorum.voters"].length === 0;
  if (isStandalone && node["access.control"] !== "off" && node["tls.cert.file"] === "" && !node.insecure)
    yield "without TLS, any local program could bypass access.control through cluster.listener; set up TLS, or else pass --insecure";
  for (const key of [...sharedListeners(node), ...(isStandalone ? (["cluster.listener"] as const) : [])])
    if (portOf(node[key]) === 0) yield `${key} needs a fixed port, not 0`;
}

function* portProblems(node: ServerConfig, positions: readonly number[]): Generator<string> {
  const taken = (["http.listener", "gateway.listener", ...sharedListeners(node)] as const).map((key) => ({
    owner: key as string,
    address: node[key],
  }));
  for (const position of positions) {
    const config = brokerConfig(node, position, true);
    for (const key of ownListeners) {
      const owner = `${key} of broker ${config["node.id"]}`;
      const beyond = withAdvertised(key)
        .flatMap((one) => config[one])
        .find((address) => portOf(address) > 65_535);
      if (beyond !== undefined) return yield `${owner} would be ${beyond}; lower the port or broker.port.step`;
      for (const address of [config[key]].flat()) {
        const other = taken.find((one) => overlaps(one.address, address));
        if (other !== undefined)
          return yield `${owner} would be ${address}, which ${other.owner} uses; change a port or broker.port.step`;
        taken.push({ owner, address });
      }
    }
  }
}

function overlaps(some: string, other: string): boolean {
  const [host, otherHost] = [hostOf(some), hostOf(other)];
  if (host === undefined || otherHost === undefined || portOf(some) === 0 || portOf(some) !== portOf(other))
    return false;
  return host === otherHost || isWildcard(host) || isWildcard(otherHost);
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(":") + 1));
}
