// DescribeLogDirs: this broker's data directory and the sizes of its replicas.

import { clusterResource } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { DescribeLogDirs } from "../../schemas/index.ts";
import { earlyDenial } from "../permissions.ts";
import { attempt, errorNumber } from "../values.ts";
import { distinctPartitions, partitionsWhere, topicItems } from "./shared/each-partition.ts";
import { mapSliced } from "./shared/items.ts";

export const describeLogDirs: Handler<typeof DescribeLogDirs> = {
  schema: DescribeLogDirs,
  async handle(request, context) {
    const { api, clock } = context;
    const denial = earlyDenial(context, "describe", clusterResource);
    // Before version 3, clients infer the denial from the empty list.
    if (denial !== undefined) return { errorCode: errorNumber(denial.code) };
    const { "data.dir": logDir, "node.id": nodeId } = api.settings;
    const space = await attempt(() => api.diskSpace());
    if (space.kind === "failed") return { results: [{ logDir, errorCode: errorNumber(space.failure.code) }] };
    const named = request.topics?.map(({ topic, partitions }) => topicItems(topic, partitions));
    const wanted = await (named
      ? distinctPartitions(context, named)
      : partitionsWhere(context, ({ replicas }) => replicas.includes(nodeId)));
    const topics = await mapSliced(clock, wanted, ({ name, partitions }) => {
      const topic = api.viewTopic(name);
      return {
        name,
        partitions: partitions.flatMap(({ partitionIndex }) => {
          const partitionSize = topic && api.replicaBytes({ topicId: topic.topicId, partition: partitionIndex });
          return partitionSize === undefined ? [] : [{ partitionIndex, partitionSize }];
        }),
      };
    });
    const { totalBytes, freeBytes } = space.value;
    return {
      results: [
        {
          logDir,
          totalBytes,
          usableBytes: freeBytes,
          topics: topics.filter(({ partitions }) => partitions.length > 0),
        },
      ],
    };
  },
};
