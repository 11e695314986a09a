// `varve cluster nodes`: lists brokers and controllers, with leader and replica counts.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { listPartitions } from "../../queries/list-partitions.ts";
import { table } from "../../terminal/table.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { flags, output, signal } = invocation;
  const [{ brokers, controllers, controllerId }, partitions] = await withCluster(invocation, (varve) =>
    Promise.all([varve.admin.describeHealth({ signal }), listPartitions(varve, undefined, signal)]),
  );
  const ids = [...new Set([...brokers, ...controllers].map(({ id }) => id))].sort((one, other) => one - other);
  const nodes = ids.map((nodeId) => {
    const broker = brokers.find(({ id }) => id === nodeId);
    const controller = controllers.find(({ id }) => id === nodeId);
    return {
      nodeId,
      address: broker?.address ?? null,
      state:
        broker === undefined
          ? controller?.isUp === true
            ? "up"
            : "down"
          : broker.isFenced
            ? "down"
            : broker.isDraining
              ? "draining"
              : "up",
      ...(broker?.demotedFor !== undefined && { demotedFor: broker.demotedFor }),
      isController: controller !== undefined,
      isActiveController: nodeId === controllerId,
      leads: partitions.filter(({ leader }) => leader === nodeId).length,
      replicas: partitions.filter(({ replicas }) => replicas.includes(nodeId)).length,
      rack: broker?.rack ?? "",
      host: broker?.host ?? "",
    };
  });
  if (flags.format === "json") output.json(nodes);
  else {
    const rows = nodes.map(
      ({ nodeId, address, state, demotedFor, isController, isActiveController, leads, replicas, rack, host }) => {
        const counts = address === null ? ["", ""] : [leads, replicas];
        return [
          nodeId,
          address ?? "",
          demotedFor === undefined || state === "down" ? state : `demoted (${demotedFor})`,
          isActiveController ? "active" : isController ? "yes" : "",
          ...counts,
          rack,
          host,
        ];
      },
    );
    output.print(table(["NODE", "ADDRESS", "STATE", "CONTROLLER", "LEADS", "REPLICAS", "RACK", "HOST"], rows));
  }
  return 0;
}
