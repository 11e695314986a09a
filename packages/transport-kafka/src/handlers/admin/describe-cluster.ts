// DescribeCluster: the cluster id and the brokers.

import type { Handler } from "../../handler.ts";
import { DescribeCluster } from "../../schemas/index.ts";
import { advertisedController } from "../cluster/topic-metadata.ts";
import { endpointOf } from "../values.ts";
import { errorFields, failed } from "./shared/errors.ts";

const endpointTypes = { broker: 1, controller: 2 } as const;
/** One bit per ACL operation: CREATE (5), and ALTER (7) to IDEMPOTENT_WRITE (12). */
const allClusterOperations = 0b1_1111_1010_0000;

export const describeCluster: Handler<typeof DescribeCluster> = {
  schema: DescribeCluster,
  async handle({ endpointType, includeFencedBrokers, includeClusterAuthorizedOperations }, context) {
    if (endpointType !== endpointTypes.broker) {
      const code = endpointType === endpointTypes.controller ? "MISMATCHED_ENDPOINT_TYPE" : "UNSUPPORTED_ENDPOINT_TYPE";
      return errorFields(failed(code, "only brokers serve the Kafka protocol; use bootstrap.servers"));
    }
    const { api, signal } = context;
    const cluster = await api.describeCluster(signal);
    const brokers = api.registeredBrokers().filter(({ isFenced }) => includeFencedBrokers || !isFenced);
    return {
      clusterId: cluster.clusterId,
      controllerId: advertisedController(cluster),
      brokers: brokers.map(({ id, address, rack, isFenced }) => ({
        brokerId: id,
        ...endpointOf(address, context),
        rack: rack || null,
        isFenced,
      })),
      clusterAuthorizedOperations: includeClusterAuthorizedOperations ? allClusterOperations : undefined,
    };
  },
};
