// A broker that advertises 0.0.0.0 or [::] is reached at the host that reported it.

import { replaceWildcard } from "@varve/model";
import type { GrpcCaller } from "@varve/transport-grpc";

export function resolveWildcardHosts(caller: GrpcCaller): GrpcCaller {
  const { admin, groups, transactions } = caller;
  const resolve = <Node extends { address: string }>(node: Node): Node => ({
    ...node,
    address: replaceWildcard(node.address, caller.address),
  });
  const resolveAll = <Cluster extends { brokers: readonly { address: string }[] }>(cluster: Cluster): Cluster => ({
    ...cluster,
    brokers: cluster.brokers.map(resolve),
  });
  return {
    ...caller,
    admin: {
      ...admin,
      describeCluster: (signal) => admin.describeCluster(signal).then(resolveAll),
      describeHealth: (signal) => admin.describeHealth(signal).then(resolveAll),
    },
    groups: { ...groups, findCoordinator: (groupId, signal) => groups.findCoordinator(groupId, signal).then(resolve) },
    transactions: {
      ...transactions,
      findTransactionCoordinator: (id, signal) => transactions.findTransactionCoordinator(id, signal).then(resolve),
    },
  };
}
