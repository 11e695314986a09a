// OffsetFetch: reads committed offsets. Clients outside the group may, so the member fields of
// version 9 are not checked.

import type { FetchedOffset, TopicReference } from "@varve/api";
import type { Failure, Steps } from "@varve/model";
import type { Handler, RequestContext } from "../../handler.ts";
import { OffsetFetch } from "../../schemas/index.ts";
import { forEachInSteps, mapInSteps, mapTopics, runInTurns, StepCounter } from "../../steps.ts";
import type { Response } from "../../wire/schema.ts";
import { topicDenial } from "../permissions.ts";
import { attempt, errorNumber } from "../values.ts";
import { eachGroup } from "./each-group.ts";
import { errorCodeOf } from "./errors.ts";

type GroupResult = NonNullable<Response<typeof OffsetFetch>["groups"]>[number];
type TopicResult = NonNullable<GroupResult["topics"]>[number];
type PartitionResult = NonNullable<TopicResult["partitions"]>[number];
type WantedTopic = Pick<TopicResult, "name" | "topicId"> & { readonly partitionIndexes: readonly number[] };

export const offsetFetch: Handler<typeof OffsetFetch> = {
  schema: OffsetFetch,
  async handle(request, context) {
    if (context.version < 8) return fetchGroup(request.groupId, request.topics, request.requireStable, context);
    const wanted = new Map<string, readonly WantedTopic[] | null>();
    await forEachInSteps(context.clock, request.groups, ({ groupId, topics }) => wanted.set(groupId, topics));
    return {
      groups: await eachGroup(wanted.keys(), context, (groupId) =>
        fetchGroup(groupId, wanted.get(groupId) ?? null, request.requireStable, context),
      ),
    };
  },
};

/**
 * Fetches one group's committed offsets.
 * @param wanted null for all its offsets.
 */
async function fetchGroup(
  groupId: string,
  wanted: readonly WantedTopic[] | null,
  requireStable: boolean,
  context: RequestContext,
): Promise<GroupResult> {
  // The offsets of a hidden topic are left out, and a consumer that finds none resets its position.
  // Permissions can change during the call, so they are checked before and after it.
  const denials = await mapInSteps(context.clock, wanted ?? [], (topic) =>
    topicDenial(context, "describe", referenceOf(topic, context)),
  );
  const outcome = await attempt(() => context.groups.fetchNamedOffsets(groupId, context.signal));
  if (outcome.kind === "ok") {
    const offsets = requireStable ? outcome.value : outcome.value.flatMap(ignorePending);
    return {
      groupId,
      topics:
        wanted === null
          ? all(offsets, context)
          : await runInTurns(context.clock, select(offsets, wanted, denials, context)),
    };
  }
  // Older Java consumers do not retry COORDINATOR_NOT_AVAILABLE here.
  const errorCode = errorCodeOf(outcome, { COORDINATOR_NOT_AVAILABLE: "NOT_COORDINATOR" });
  // Version 1 has errors only on partitions.
  const topics = await mapTopics(
    context.clock,
    (context.version < 2 && wanted) || [],
    ({ partitionIndexes }) => partitionIndexes,
    (partition) => withoutOffset(partition, errorCode),
    (topic, partitions) => ({ ...topic, partitions }),
  );
  return { groupId, errorCode, topics };
}

function ignorePending(fetched: FetchedOffset): readonly FetchedOffset[] {
  if (!fetched.isPending) return [fetched];
  return fetched.offset < 0 ? [] : [{ ...fetched, isPending: undefined }];
}

function all(offsets: readonly FetchedOffset[], { api }: RequestContext): TopicResult[] {
  return [...Map.groupBy(offsets, ({ topicName }) => topicName)].map(([name, ofTopic]) => ({
    name,
    topicId: api.findTopic({ name })?.topicId,
    partitions: ofTopic
      .sort((a, b) => a.partition - b.partition)
      .map((offset) => partitionResult(offset.partition, offset)),
  }));
}

function* select(
  offsets: readonly FetchedOffset[],
  wanted: readonly WantedTopic[],
  denials: readonly (Failure | undefined)[],
  context: RequestContext,
): Steps<TopicResult[]> {
  const committed = new Map(offsets.map((offset) => [`${offset.topicName}/${offset.partition}`, offset]));
  // Repeats are dropped, because each could add 4 KiB of metadata to the response.
  const served = new Set<string>();
  const steps = new StepCounter();
  const topics: TopicResult[] = [];
  for (const [at, topic] of wanted.entries()) {
    if (steps.isDue()) yield;
    const reference = referenceOf(topic, context);
    const name = context.api.findTopic(reference)?.name;
    const denial = denials[at] ?? (name === undefined ? topicDenial(context, "describe", reference) : undefined);
    const errorCode = errorNumber(
      denial?.code ?? (name === undefined && !("name" in reference) ? "UNKNOWN_TOPIC_ID" : undefined),
    );
    const partitions: PartitionResult[] = [];
    for (const partition of topic.partitionIndexes) {
      if (steps.isDue()) yield;
      const key = `${name}/${partition}`;
      if (denial !== undefined || name === undefined) {
        partitions.push(withoutOffset(partition, errorCode));
      } else if (!served.has(key)) {
        served.add(key);
        partitions.push(partitionResult(partition, committed.get(key)));
      }
    }
    topics.push({ ...topic, partitions });
  }
  return topics;
}

function referenceOf({ name, topicId }: WantedTopic, { version }: RequestContext): TopicReference {
  return version < 10 ? { name: name! } : { topicId: topicId! };
}

function withoutOffset(partition: number, errorCode: number): PartitionResult {
  return { ...partitionResult(partition, undefined), errorCode };
}

function partitionResult(partitionIndex: number, committed: FetchedOffset | undefined): PartitionResult {
  if (committed?.isPending)
    return { ...partitionResult(partitionIndex, undefined), errorCode: errorNumber("UNSTABLE_OFFSET_COMMIT") };
  return {
    partitionIndex,
    committedOffset: committed?.offset ?? -1,
    committedLeaderEpoch: committed?.leaderEpoch,
    metadata: committed?.metadata ?? "",
  };
}
