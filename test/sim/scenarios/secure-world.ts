// Fixtures for scenarios that administer users and ACLs.

import { connect } from "@varve/client";
import type { ServerConfig } from "@varve/model";
import { simulatedHashing, superUser } from "../security/plan.ts";
import { bothRoles, planServers } from "../server-plans.ts";
import { type SmallCluster, settings } from "./small-world.ts";

/** Permissive, so that the fixture's anonymous client can connect. Node 3 forwards every change. */
export const securePlan = (config: Partial<ServerConfig>) =>
  planServers([bothRoles, bothRoles, ["broker"]], "AAAAAAAAAAAAAAAAAAAAAQ", () => ({
    ...settings,
    "access.control": "permissive",
    "super.users": [superUser.username],
    ...config,
  }));

export async function superUserAdmin({ world, servers, ports }: SmallCluster) {
  await world.runUntil(() => servers.every(({ view }) => view?.broker?.metadata.image.users.size === 1), 10_000);
  return (await world.run(connect("n3:7070", { ports: { ...ports, hashing: simulatedHashing }, auth: superUser })))
    .admin.security;
}
