// Requests to the management API of simulated nodes.

import { password, type Stage } from "../../../../test/support/protocols/stage.ts";
import { type RegistryCall, registryClient } from "../../schema-registry/test/driver.ts";

/** Takes a method and a path below `/api`. */
export type ManagementCall = RegistryCall;

/** @param user undefined sends no login. */
export function managementClient(stage: Stage, node: number, user?: string, secret = password): ManagementCall {
  const client = registryClient(stage.world.node("client").ports.tcp, `n${node}:15672`);
  const login = user === undefined ? {} : { authorization: `Basic ${btoa(`${user}:${secret}`)}` };
  return (line, body, headers) => stage.run(client(line.replace(" ", " /api"), body, { ...login, ...headers }));
}

export async function statusesOf(call: ManagementCall, ...lines: (string | [string, unknown])[]): Promise<number[]> {
  const statuses: number[] = [];
  for (const line of lines) statuses.push((await (typeof line === "string" ? call(line) : call(...line))).status);
  return statuses;
}
