// Assigns node ids, listeners and quorum voters to the servers of a simulated cluster.

import type { NodeId, ServerConfig } from "@varve/model";
import type { ServerPlan } from "./configuration.ts";

export type Roles = ServerConfig["roles"];

export const bothRoles: Roles = ["broker", "controller"];
const clientPort = 7070;
export const clusterPort = 7071;

/**
 * @param clusterId UUID text.
 * @param settingsOf the remaining settings of each server.
 * @param joinerCount how many of the last servers are left out of the initial voters.
 * @param nameOf the host name of the server with this id.
 */
export function planServers(
  shape: readonly Roles[],
  clusterId: string,
  settingsOf: (name: string, at: number) => ServerConfig,
  joinerCount = 0,
  nameOf = (id: number): string => `n${id}`,
): readonly ServerPlan[] {
  const nodes = shape.map((roles, at) => ({ roles, id: at + 1, name: nameOf(at + 1) }));
  const voters = nodes
    .slice(0, nodes.length - joinerCount)
    .filter(({ roles }) => roles.includes("controller"))
    .map(({ id, name }) => `${id}@${name}:${clusterPort}`);
  return nodes.map(({ roles, id, name }, at) => ({
    name,
    config: {
      ...settingsOf(name, at),
      "node.id": id,
      "cluster.id": clusterId,
      roles,
      listener: [`${name}:${clientPort}`],
      "cluster.listener": `${name}:${clusterPort}`,
      "controller.quorum.voters": voters,
    },
  }));
}

/** The controllers that are not among the initial voters. */
export function joinersAmong(
  servers: readonly ServerPlan[],
): readonly { readonly nodeId: NodeId; readonly address: string }[] {
  return servers.flatMap(({ config }) => {
    const { "node.id": nodeId, "cluster.listener": address, "controller.quorum.voters": voters, roles } = config;
    const isJoiner =
      roles.includes("controller") && voters.length > 0 && !voters.some((voter) => voter.startsWith(`${nodeId}@`));
    return isJoiner ? { nodeId, address } : [];
  });
}

export function bootstrapOf(servers: readonly ServerPlan[]): readonly string[] {
  return servers.flatMap(({ config }) => (config.roles.includes("broker") ? config.listener : []));
}
