// Parses `controller.quorum.voters` (`id@host:port`) and validates the cluster settings.

import { hostOf, isWildcard, type NodeId, type ServerConfig } from "@varve/model";

export interface Voter {
  readonly nodeId: NodeId;
  /** `host:port` of the cluster listener. */
  readonly address: string;
}

/**
 * Returns the controllers in `controller.quorum.voters`, which must have been validated. Empty for a standalone
 * node.
 */
export function votersOf(config: ServerConfig): readonly Voter[] {
  return config["controller.quorum.voters"].map((text) => parseVoter(text)!);
}

/** Returns the errors in this node's roles and cluster settings. */
export function clusterProblems(config: ServerConfig): readonly string[] {
  const key = "controller.quorum.voters";
  const texts = config[key];
  const isController = config.roles.includes("controller");
  if (config.roles.length === 0) return ["roles: must include broker, controller or both"];
  if (texts.length === 0) {
    if (isController && config.roles.includes("broker")) return [];
    return [`roles: a standalone node must be both broker and controller; to separate the roles, set ${key}`];
  }
  const problems: string[] = [];
  const voters = texts.flatMap((text) => {
    const voter = parseVoter(text);
    if (voter === undefined) problems.push(`${key}: each entry must be id@host:port, not "${text}"`);
    return voter ?? [];
  });
  const ids = voters.map(({ nodeId }) => nodeId);
  if (new Set(ids).size < ids.length) problems.push(`${key}: a node is named twice: ${ids.join(", ")}`);
  const isNamed = ids.includes(config["node.id"]);
  // An unlisted controller waits to be added to the listed quorum.
  if (isController && problems.length === 0 && !isNamed && ids.length === 1)
    problems.push(
      `${key} names only controller ${ids[0]}, and this controller is ${config["node.id"]}: to grow the quorum, list all controllers on every node; to add only a broker, set roles=broker`,
    );
  if (!isController && isNamed)
    problems.push(`${key} names node ${config["node.id"]}, which lacks the controller role`);
  if (config["cluster.id"] === "") {
    problems.push(
      "cluster.id is needed in a multi-node cluster and must match on all nodes; `varve cluster id` generates one, and a node with data keeps the one in its meta.properties",
    );
  }
  const address = config["advertised.cluster.listener"] || config["cluster.listener"];
  if (isWildcard(hostOf(address) ?? ""))
    problems.push(
      `advertised.cluster.listener is needed because other nodes cannot connect to ${address}: set it to an address they can reach`,
    );
  const intervalMs = config["broker.heartbeat.interval.ms"];
  const timeoutMs = config["broker.session.timeout.ms"];
  // The controller counts a heartbeat as missed after half the session timeout.
  if (2 * intervalMs >= timeoutMs)
    problems.push(
      `broker.heartbeat.interval.ms must be less than half of broker.session.timeout.ms, not ${intervalMs} of ${timeoutMs}`,
    );
  return problems;
}

function parseVoter(text: string): Voter | undefined {
  const match = /^([0-9]{1,10})@(.+)$/.exec(text);
  if (match === null || Number(match[1]) > 2_147_483_647 || hostOf(match[2]!) === undefined) return undefined;
  return { nodeId: Number(match[1]), address: match[2]! };
}
