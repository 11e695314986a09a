// `varve cluster decommission`: has the controller empty brokers and remove them.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { parseNodeId } from "../../parsing/ids.ts";
import type { decommissionFlags } from "./flags.ts";
import { exitOfStatus, runPlan } from "./run-plan.ts";

export async function run(invocation: Invocation<typeof decommissionFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const nodeIds = [...new Set(args.flatMap((list) => list.split(",")).map(parseNodeId))];
  const options = {
    validateOnly: flags["dry-run"],
    throttleBytesPerSecond: flags.throttle,
    allowSharedRacks: flags["allow-shared-racks"],
    signal,
  };
  return withCluster(invocation, async (varve) => {
    const { admin } = varve;
    const { plan, status } = await runPlan(invocation, varve, () => admin.balancing.decommission(nodeIds, options));
    // A plan without brokers means that all of them were gone already.
    const removed = status?.state === "done" || plan.brokers.length === 0 ? nodeIds : [];
    const { controllers } = await admin.describeHealth({ signal });
    const stillControllers = nodeIds.filter((nodeId) => controllers.some(({ id }) => id === nodeId));
    if (flags.format === "json")
      output.json({ ...plan, planId: plan.planId ?? null, status: status ?? null, removed, stillControllers });
    else for (const nodeId of removed) output.print(nextStep(nodeId, stillControllers.includes(nodeId)));
    return exitOfStatus(status);
  });
}

function nextStep(nodeId: number, isController: boolean): string {
  if (!isController) return `node ${nodeId} is removed; stop it if it still runs`;
  return (
    `node ${nodeId} is no longer a broker, but still a controller: give it \`roles: controller\`, ` +
    `or stop it and run \`varve cluster remove ${nodeId}\``
  );
}
