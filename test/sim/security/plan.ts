// Draws a secure seed: a cluster seed whose brokers enforce logins and ACLs, without TLS.

import type { Hashing } from "@varve/runtime";
import { blockingHashing } from "@varve/runtime/node";
import type { Random } from "@varve/sim";
import { drawClusterConfiguration } from "../cluster-configuration.ts";
import type { Configuration, ServerPlan } from "../configuration.ts";
import { bootstrapOf, joinersAmong, type Roles } from "../server-plans.ts";

export interface Login {
  readonly username: string;
  readonly password: string;
}

export interface SecurityPlan {
  /** Of the ordinary workload, which is not a super user. */
  readonly login: Login;
  /** Mean time between two changes of the security admin. */
  readonly changePauseMs: number;
}

export const superUser: Login = { username: "root", password: "root-password" };

/** Runs one PBKDF2 iteration, whatever is asked for: a seed has hundreds of logins. */
export const simulatedHashing: Hashing = {
  ...blockingHashing,
  pbkdf2: (name, password, salt) => blockingHashing.pbkdf2(name, password, salt, 1),
};

export function drawSecureConfiguration(seedRandom: Random): Configuration {
  const cluster = drawClusterConfiguration(seedRandom);
  const random = seedRandom.stream("security");
  const joinerIds = joinersAmong(cluster.servers).map(({ nodeId }) => nodeId);
  const servers = cluster.servers.map(({ name, config }): ServerPlan => {
    // A joiner's broker has no metadata until a client adds the node, and clients wait for every broker.
    const roles: Roles = joinerIds.includes(config["node.id"]) ? ["controller"] : config.roles;
    return { name, config: { ...config, roles, "access.control": "enforce", "super.users": [`User:${superUser.username}`] } };
  });
  return {
    ...cluster,
    servers,
    bootstrap: bootstrapOf(servers),
    security: { login: { username: "app", password: "app-password" }, changePauseMs: random.pick([200, 600]) },
  };
}
