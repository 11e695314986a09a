// OffsetDelete: deletes the offsets of topics that a group no longer subscribes to.

import type { Handler } from "../../handler.ts";
import { OffsetDelete } from "../../schemas/index.ts";
import { flattenTopics, mapTopics } from "../../steps.ts";
import { attempt } from "../values.ts";
import { errorCodeOf } from "./errors.ts";

export const offsetDelete: Handler<typeof OffsetDelete> = {
  schema: OffsetDelete,
  async handle({ groupId, topics }, { clock, groups, signal }) {
    const named = await flattenTopics(
      clock,
      topics,
      ({ partitions }) => partitions,
      ({ partitionIndex }, { name }) => ({ topicName: name, partition: partitionIndex }),
    );
    const outcome = await attempt(() => groups.deleteNamedOffsets(groupId, named, signal));
    if (outcome.kind === "failed") return { errorCode: errorCodeOf(outcome) };
    let next = 0;
    return {
      topics: await mapTopics(
        clock,
        topics,
        ({ partitions }) => partitions,
        ({ partitionIndex }) => ({ partitionIndex, errorCode: errorCodeOf(outcome.value[next++]!) }),
        ({ name }, partitions) => ({ name, partitions }),
      ),
    };
  },
};
