// Decides when `varve up` stops waiting for its nodes to start.

import type { NodeId } from "@varve/model";
import { LocalClusterError } from "./error.ts";
import type { LocalNode } from "./layout.ts";
import type { LocalCluster } from "./local-cluster.ts";
import { isNewCluster } from "./state-files.ts";
import type { NodeEvent } from "./supervisor/supervised-node.ts";

/** After a node has exited this often, `varve up` stops waiting for it. The supervisor still restarts it. */
const exitsMax = 3;

export class Startup {
  readonly #exits = new Map<NodeId, number>();

  observe(nodeId: NodeId, event: NodeEvent): void {
    if (event.kind === "ended") this.#exits.set(nodeId, (this.#exits.get(nodeId) ?? 0) + 1);
  }

  /**
   * Resolves when every node either serves or has failed, and at least one serves.
   * @throws {LocalClusterError} when the failed nodes leave the others without a controller quorum.
   */
  async wait({ supervisor, folder, layout: { nodes } }: LocalCluster, signal: AbortSignal): Promise<void> {
    const isServing = ({ nodeId }: LocalNode) => supervisor.stateOf(nodeId).kind === "serving";
    const hasFailed = ({ nodeId }: LocalNode) => {
      const { kind } = supervisor.stateOf(nodeId);
      return kind === "down" || (kind !== "serving" && (this.#exits.get(nodeId) ?? 0) >= exitsMax);
    };
    const controllers = nodes.filter(({ roles }) => roles.includes("controller"));
    // The first election needs every controller; later ones need a majority.
    const lacksQuorum = () =>
      controllers.filter(hasFailed).length >= (isNewCluster(folder) ? 1 : controllers.length / 2);
    await supervisor.until(() => lacksQuorum() || nodes.every((node) => isServing(node) || hasFailed(node)), signal);
    if (!lacksQuorum()) return;
    const failed = nodes.filter(hasFailed).map(({ nodeId }) => `node ${nodeId}`);
    throw new LocalClusterError(
      "failed",
      `the cluster cannot start: ${failed.join(", ")} failed, which leaves no controller quorum`,
      {
        help: "The nodes' output names the cause. Fix it and run `varve up` again.",
      },
    );
  }
}
