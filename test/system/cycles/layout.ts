// The node ids and ports of a cluster in network namespaces.

import type { NodeId } from "@varve/model";

export const brokers: readonly NodeId[] = [1, 2, 3];
export const ports = { client: 7070, cluster: 7071, kafka: 9092 } as const;
