// Advice for an operator whose request to add or remove a node was rejected.

import type { ClusterHealth } from "@varve/client";

/**
 * Returns advice about the controllers that are down, since a new voter is not promoted meanwhile. Undefined if
 * all are up.
 */
export function missingControllers({ controllers }: Pick<ClusterHealth, "controllers">): string | undefined {
  const down = controllers.filter(({ isUp }) => !isUp).map(({ id }) => id);
  if (down.length === 0) return undefined;
  if (down.length > 1)
    return `controllers ${down.join(", ")} are down; restart them, or remove them with \`varve cluster remove NODE\``;
  return `controller ${down[0]} is down; restart it, or remove it with \`varve cluster remove ${down[0]}\``;
}

export function addControllerAdvice(health: Pick<ClusterHealth, "controllers">): string {
  if (health.controllers.length === 1)
    return 'Each node also needs the cluster.id that `varve cluster info` shows. docs/scaling.md has the steps, under "Growing one node into a cluster".';
  return missingControllers(health) ?? "`varve cluster nodes` shows the controllers.";
}

export function removeNodeAdvice(
  nodeId: number,
  { brokers, controllers }: Pick<ClusterHealth, "brokers" | "controllers">,
): string {
  const isOnly = (nodes: readonly { readonly id: number }[]) => nodes.length === 1 && nodes[0]!.id === nodeId;
  if (isOnly(brokers) || isOnly(controllers)) return "The only broker or controller cannot be removed.";
  if (brokers.some(({ id }) => id === nodeId))
    return `\`varve partition move --from ${nodeId} --wait\` moves its replicas; then stop the node and remove it. Or run \`varve cluster decommission ${nodeId}\`.`;
  if (controllers.length === 2) return "The last two controllers cannot be removed: run `varve controller add` first.";
  return "`varve cluster nodes` shows the controllers: a majority of the remaining ones must be up.";
}
