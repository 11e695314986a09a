// Data that is gone from one server's disk without a word, where others have it: the server must find out by itself, and get it back from them.

import { partitionKey } from "@varve/model";
import type { SupervisedServer } from "../server.ts";
import type { Aimed, Deed, FaultContext } from "./deeds.ts";
import type { LostDataFaultKind } from "./kinds.ts";

/** What becomes of one controller in a seed at most: a second one beside it would be a majority of three. */
const controllerLost = "controller.fault.lost";

export const lostDataDeeds: Readonly<Record<LostDataFaultKind, Deed>> = {
  "segment-lost": ({ rot, server }) => rot.loseSegment(server),
  "log-lost": (context) => void loseLog(context),
  "controller-lost": (context) => loseController(context),
};

/** The folder of a partition, while the process is down. @returns whose it was, and its name; undefined when none may go. */
export function loseLog({
  servers,
  sight,
  losses,
  rot,
  history,
  random,
}: FaultContext): { readonly server: SupervisedServer; readonly key: string } | undefined {
  const image = sight.committed?.image;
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
  if (!rot.loseLog(server, key)) return undefined;
  losses.noteDiskLost(server.nodeId);
  history.add("nemesis", "info", { f: "fault", fault: "disk-lost", node: server.name });
  return { server, key };
}

/** All that a controller has written, and with it its term and its vote. */
function loseController({ world, servers, sight, losses, random }: Aimed): void {
  const controllers = servers.filter(({ isController }) => isController);
  // Each of the others has something on its disk: one that has nothing yet could not tell, either.
  const isWhole = ({ view }: SupervisedServer) => (view?.controller?.index ?? 0) > 0;
  if (world.trace.counts.has(controllerLost) || controllers.length < 3 || !controllers.every(isWhole)) return;
  const victim = random.pick(controllers);
  const { node, nodeId } = victim;
  world.trace.count(controllerLost);
  if (losses.mayLoseDisk(nodeId, sight.committed?.image) && random.chance(0.5)) return victim.loseDisk();
  victim.kill("process");
  if (random.chance(0.5)) {
    node.stores.corrupt("controller/store");
    return;
  }
  node.disk.root.set(node.disk.nextSequence(), "controller", undefined);
  node.disk.root.sync(node.disk.nextSequence());
}
