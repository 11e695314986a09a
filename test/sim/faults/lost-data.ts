// Silently deletes replicated data from one server, which must detect the loss and repair it.

import { partitionKey } from "@varve/model";
import type { SupervisedServer } from "../supervised-server.ts";
import type { LostDataFaultKind } from "./kinds.ts";
import type { Fault, FaultContext, TargetedContext } from "./server-faults.ts";

/** Limits a seed to one lost controller: two would be a majority of three. */
const controllerLost = "controller.fault.lost";

export const lostDataFaults: Readonly<Record<LostDataFaultKind, Fault>> = {
  "segment-lost": ({ corruption, server }) => corruption.loseSegment(server),
  "log-lost": (context) => void loseLog(context),
  "controller-lost": (context) => loseController(context),
};

/**
 * Kills a server and deletes one of its partition directories.
 * @returns the victim, or undefined if no log can be deleted safely.
 */
export function loseLog({
  servers,
  observer,
  losses,
  corruption,
  history,
  random,
}: FaultContext): { readonly server: SupervisedServer; readonly key: string } | undefined {
  const image = observer.committed?.image;
  const victims = servers.filter(({ nodeId }) => losses.mayLoseDisk(nodeId, image));
  if (image === undefined || victims.length === 0) return undefined;
  const server = random.pick(victims);
  const held = [...image.topics.values()].flatMap(({ topicId, partitions }) =>
    [...partitions].flatMap(([partition, { replicas }]) =>
      replicas.includes(server.nodeId) ? [partitionKey({ topicId, partition })] : [],
    ),
  );
  if (held.length === 0) return undefined;
  server.kill("process");
  const key = random.pick(held);
  if (!corruption.loseLog(server, key)) return undefined;
  losses.recordDiskLost(server.nodeId);
  history.add("nemesis", "info", { f: "fault", fault: "disk-lost", node: server.name });
  return { server, key };
}

/** Destroys a controller's stored state, including its term and vote. */
function loseController({ world, servers, observer, losses, random }: TargetedContext): void {
  const controllers = servers.filter(({ isController }) => isController);
  // Every controller must hold entries, or the victim's peers could not reveal the loss.
  const hasEntries = ({ view }: SupervisedServer) => (view?.controller?.index ?? 0) > 0;
  if (world.trace.counts.has(controllerLost) || controllers.length < 3 || !controllers.every(hasEntries)) return;
  const victim = random.pick(controllers);
  const { node, nodeId } = victim;
  world.trace.count(controllerLost);
  if (losses.mayLoseDisk(nodeId, observer.committed?.image) && random.chance(0.5)) return victim.loseDisk();
  victim.kill("process");
  if (random.chance(0.5)) {
    node.stores.corrupt("controller/store");
    return;
  }
  node.disk.root.set(node.disk.nextSequence(), "controller", undefined);
  node.disk.root.sync(node.disk.nextSequence());
}
