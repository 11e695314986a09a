// OffsetForLeaderEpoch: lets a consumer detect log truncation after a leader change (KIP-320).

import type { EpochLookup } from "@varve/api";
import type { Handler } from "../../handler.ts";
import { OffsetForLeaderEpoch } from "../../schemas/index.ts";
import { optionalEpoch } from "../values.ts";
import { confirmLeader } from "./confirm-leader.ts";
import { PartitionCall } from "./partition-call.ts";
import { partitionError } from "./partition-errors.ts";

export const offsetForLeaderEpoch: Handler<typeof OffsetForLeaderEpoch> = {
  schema: OffsetForLeaderEpoch,
  async handle(request, context) {
    const { api } = context;
    const call = new PartitionCall<EpochLookup>(context, "describe");
    for (const { topic, partitions } of request.topics) {
      const reference = { name: topic };
      for (const { partition, leaderEpoch, currentLeaderEpoch } of partitions) {
        call.add(reference, partition, (id) => ({ id, epoch: leaderEpoch, leaderEpoch: optionalEpoch(currentLeaderEpoch) }));
      }
    }
    const nextResult = await call.run(async (entries) => {
      const unknown = entries.filter((entry) => {
        const end = api.endOfEpoch(entry);
        return entry.epoch >= 0 && end.kind === "ok" && end.value === undefined;
      });
      const confirmations = await confirmLeader(unknown, context);
      return entries.map((entry) => {
        const confirmation = confirmations.get(entry);
        return confirmation?.kind === "failed" ? confirmation : api.endOfEpoch(entry);
      });
    });
    return {
      topics: request.topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition }) => {
          const result = nextResult();
          if (result.kind === "failed") return { partition, errorCode: partitionError(result.failure.code) };
          return { partition, leaderEpoch: result.value?.epoch, endOffset: result.value?.endOffset };
        }),
      })),
    };
  },
};
