// Builds a `ServerView` from a server's components.

import type { PeerIdentity } from "@varve/api";
import type { Broker } from "@varve/broker";
import type { Controller } from "@varve/controller";
import type { ServerView } from "./server-view.ts";

export function viewOf(
  { nodeId, incarnation }: PeerIdentity,
  broker: Broker | undefined,
  controller: Controller | undefined,
): ServerView {
  return {
    nodeId,
    incarnation,
    broker: broker && {
      metadata: { image: broker.image, index: broker.imageIndex },
      partitions: () => broker.partitions(),
      catalog: broker.catalog,
    },
    controller: controller && controllerViewOf(controller),
  };
}

function controllerViewOf({ committed, leadership }: Controller): ServerView["controller"] {
  return {
    image: committed.image,
    index: committed.index,
    term: leadership.kind === "stopped" ? 0 : leadership.term,
    isActive: leadership.kind === "leader",
  };
}
