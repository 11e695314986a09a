// The settings with which three real nodes serve the workloads of the product seeds.

import type { ServerConfig } from "@varve/model";
import { Random } from "@varve/sim";
import type { Client, Workload } from "../sim/product/workload.ts";
import { freeAddresses } from "../support/processes/versioned-node.ts";

/** By the setting's key. */
export type NodeSettings = Readonly<Record<string, string>>;

/** The settings of the three nodes, with a free port for each listener. */
export async function settingsOf(workloads: readonly Workload[]): Promise<NodeSettings[]> {
  const parts: Partial<ServerConfig>[] = workloads.map((workload) => workload.config?.("", new Random(1)) ?? {});
  const keys = new Set(parts.flatMap((part) => Object.keys(part)).filter((key) => key.endsWith(".listener")));
  const listeners = ["listener", "cluster.listener", "http.listener", ...keys];
  const addresses = [...(await freeAddresses(3 * listeners.length))];
  const nodes = [1, 2, 3].map(() => Object.fromEntries(listeners.map((key) => [key, addresses.pop()!])));
  const routes = parts.flatMap((part) => part["gateway.routes"] ?? []).join();
  const voters = nodes.map((node, at) => `${at + 1}@${node["cluster.listener"]}`).join();
  return nodes.map((node, at) => ({
    ...node,
    ...(routes !== "" && { "gateway.routes": routes }),
    "node.id": String(at + 1),
    "cluster.id": "AAAAAAAAAAAAAAAAAAAAAQ",
    "controller.quorum.voters": voters,
    "journal.file.bytes": "1048576",
  }));
}

/** `Client.address` for a client that reaches only these nodes. */
export function addressesOf(nodes: readonly NodeSettings[], random: Random): Client["address"] {
  return (protocol) => random.pick(nodes)[protocol === "varve" ? "listener" : (`${protocol}.listener` as const)]!;
}
