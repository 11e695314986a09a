// CreatePartitions, with automatic or manual replica placement.

import type { PartitionTarget } from "@varve/api";
import type { Handler } from "../../handler.ts";
import { CreatePartitions } from "../../schemas/index.ts";
import { earlyDenial } from "../permissions.ts";
import { toAssignments } from "./shared/assignments.ts";
import { singly } from "./shared/batches.ts";
import { changeTopics } from "./shared/change-topics.ts";
import { boundedName } from "./shared/topic-names.ts";

interface Increase {
  readonly name: string;
  readonly target: PartitionTarget;
}

export const createPartitions: Handler<typeof CreatePartitions> = {
  schema: CreatePartitions,
  async handle({ topics, timeoutMs, validateOnly }, context) {
    const results = await changeTopics(context, topics, {
      timeoutMs,
      keyOf: ({ name }) => name,
      denialOf: ({ name }) => earlyDenial(context, "alter", { type: "topic", name }),
      toEntry: ({ name, count, assignments }) => ({
        name: boundedName(name),
        target: assignments?.length ? { partitionCount: count, assignments: toAssignments(assignments) } : count,
      }),
      ...singly(({ name, target }: Increase, signal) =>
        context.api.createPartitions(name, target, validateOnly, signal),
      ),
    });
    return { results: results.map(({ item, error }) => ({ name: item.name, ...error })) };
  },
};
