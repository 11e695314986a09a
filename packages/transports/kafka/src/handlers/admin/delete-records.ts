// DeleteRecords: raises the log start offset of partitions that this broker leads.

import type { DeleteRecordsEntry, Outcome } from "@varve/api";
import { toOffset } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { DeleteRecords } from "../../schemas/index.ts";
import { partitionError } from "../data/partition-errors.ts";
import { earlyDenial } from "../permissions.ts";
import { eachPartition, type FoundPartition } from "./shared/each-partition.ts";
import { failed, ok } from "./shared/errors.ts";
import { withTimeout } from "./shared/timeout.ts";

const highWatermark = -1;

export const deleteRecords: Handler<typeof DeleteRecords> = {
  schema: DeleteRecords,
  async handle({ topics, timeoutMs }, context) {
    const results = await withTimeout(context, timeoutMs, (timed) =>
      eachPartition(timed, topics, {
        denialOf: (name) => earlyDenial(context, "delete", { type: "topic", name }),
        toEntry: (found, { offset }) => toEntry(found, offset),
        call: (entries, signal) => context.api.deleteRecords(entries, signal),
      }),
    );
    return {
      topics: results.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, outcome }) =>
          outcome.kind === "ok"
            ? { partitionIndex, lowWatermark: outcome.value }
            : {
                partitionIndex,
                lowWatermark: -1,
                errorCode: partitionError(outcome.failure.code, ["REQUEST_TIMED_OUT", "NOT_ENOUGH_REPLICAS"]),
              },
        ),
      })),
    };
  },
};

function toEntry({ id, topic }: FoundPartition, offset: number): Outcome<DeleteRecordsEntry> {
  const policy = topic.config["cleanup.policy"];
  if (policy.includes("compact") && !policy.includes("delete"))
    return failed("POLICY_VIOLATION", "cleanup.policy does not include delete");
  if (offset === highWatermark) return ok({ id, before: undefined });
  if (offset < 0 || !Number.isSafeInteger(offset)) return failed("OFFSET_OUT_OF_RANGE", "not a valid offset");
  return ok({ id, before: toOffset(offset) });
}
