// DescribeCluster: the cluster id and the brokers.

import { clusterResource } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { DescribeCluster } from "../../schemas/index.ts";
import { advertisedController } from "../cluster/topic-metadata.ts";
import { authorizedOperations } from "../permissions.ts";
import { endpointOf } from "../values.ts";
import { errorFields, failed } from "./shared/errors.ts";

const endpointTypes = { broker: 1, controller: 2 } as const;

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
      clusterAuthorizedOperations: includeClusterAuthorizedOperations
        ? authorizedOperations(context, clusterResource)
        : undefined,
    };
  },
};
