// OffsetForLeaderEpoch: lets a consumer detect log truncation after a leader change (KIP-320).

import type { EpochLookup } from "@varve/api";
import { turn } from "@varve/runtime";
import type { Handler } from "../../handler.ts";
import { OffsetForLeaderEpoch } from "../../schemas/index.ts";
import { mapTopics, StepCounter } from "../../steps.ts";
import { optionalEpoch } from "../values.ts";
import { confirmLeader } from "./confirm-leader.ts";
import { PartitionCall } from "./partition-call.ts";
import { partitionError } from "./partition-errors.ts";

export const offsetForLeaderEpoch: Handler<typeof OffsetForLeaderEpoch> = {
  schema: OffsetForLeaderEpoch,
  async handle(request, context) {
    const { api } = context;
    const call = new PartitionCall<EpochLookup>(context, "describe");
    const steps = new StepCounter();
    for (const { topic, partitions } of request.topics) {
      if (steps.isDue()) await turn(context.clock);
      const reference = { name: topic };
      for (const { partition, leaderEpoch, currentLeaderEpoch } of partitions) {
        if (steps.isDue()) await turn(context.clock);
        call.add(reference, partition, (id) => ({
          id,
          epoch: leaderEpoch,
          leaderEpoch: optionalEpoch(currentLeaderEpoch),
        }));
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
      topics: await mapTopics(
        context.clock,
        request.topics,
        ({ partitions }) => partitions,
        ({ partition }) => {
          const result = nextResult();
          if (result.kind === "failed") return { partition, errorCode: partitionError(result.failure.code) };
          return { partition, leaderEpoch: result.value?.epoch, endOffset: result.value?.endOffset };
        },
        ({ topic }, partitions) => ({ topic, partitions }),
      ),
    };
  },
};
