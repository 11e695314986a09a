// /v1/topics: create, describe and delete topics, change their settings, and add partitions.

import type { PartitionDescription, Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import {
  array,
  boolean,
  int32Max,
  integer,
  noContent,
  object,
  responses,
  settingChanges,
  settingList,
  settingValues,
  text,
  topicName,
  topicParams,
  topicRowSchema,
  topicSchema,
} from "@varve/rest-api";
import type { App, AppContext } from "../context.ts";
import { withinDeadline } from "../deadline.ts";
import { changesOf } from "../settings.ts";
import { deleteRecordsRoute } from "./delete-records.ts";
import { topicConsumersRoute } from "./topic-consumers.ts";
import { topicListRoute } from "./topic-list.ts";

const tags = ["topics"];
/** What the routes that change one topic have in common. */
const change = { tags, params: topicParams, response: responses({ 204: noContent }) };
const count = { minimum: 1, maximum: int32Max };

/** How long a topic's description waits for offsets, so that it stays quick during an outage. */
const offsetsMs = 2_000;

export function topicRoutes(app: App, context: AppContext): void {
  topicListRoute(app);
  topicConsumersRoute(app);
  deleteRecordsRoute(app, context);

  app.post(
    "/v1/topics",
    {
      schema: {
        operationId: "createTopic",
        summary: "Create a topic",
        tags,
        body: object(
          { name: topicName },
          {
            partitions: integer("Defaults to the cluster's setting.", count),
            replicationFactor: integer("Defaults to the cluster's setting.", { minimum: 1, maximum: 32_767 }),
            config: { ...settingValues, description: "Topic settings." },
          },
        ),
        response: responses({ 201: topicRowSchema }),
      },
    },
    async ({ caller, body }, reply) => {
      const { admin } = await caller.client();
      const created = await admin.createTopic(body, { signal: caller.signal });
      return reply
        .code(201)
        .header("location", `${reply.request.source.prefix}/v1/topics/${created.name}`)
        .send(created);
    },
  );

  app.get(
    "/v1/topics/:topic",
    {
      schema: {
        operationId: "describeTopic",
        summary: "Describe a topic's partitions, with leader, ISR, offsets and size",
        tags,
        params: topicParams,
        response: responses({ 200: topicSchema }),
      },
    },
    async ({ caller, params }) => describeTopic(await caller.client(), params.topic, caller.signal),
  );

  app.delete(
    "/v1/topics/:topic",
    {
      schema: {
        operationId: "deleteTopic",
        summary: "Delete a topic and its records",
        ...change,
      },
    },
    async ({ caller, params }, reply) => {
      const { admin } = await caller.client();
      await admin.deleteTopic(params.topic, { warn: false, signal: caller.signal });
      return reply.code(204).send();
    },
  );

  app.get(
    "/v1/topics/:topic/settings",
    {
      schema: {
        operationId: "getTopicSettings",
        summary: "List a topic's settings",
        tags,
        params: topicParams,
        response: responses({ 200: settingList }),
      },
    },
    async ({ caller, params }) => {
      const { admin } = await caller.client();
      return { settings: await admin.describeConfigs(params.topic, { signal: caller.signal }) };
    },
  );

  app.patch(
    "/v1/topics/:topic/settings",
    {
      schema: {
        operationId: "changeTopicSettings",
        summary: "Change the given settings; null resets one to its default",
        body: settingChanges({ "retention.ms": "1d" }),
        ...change,
      },
    },
    async ({ caller, params, body }, reply) => {
      const { admin } = await caller.client();
      await admin.alterConfigs(params.topic, changesOf(body), { signal: caller.signal });
      return reply.code(204).send();
    },
  );

  app.get(
    "/v1/topics/:topic/partition-warnings",
    {
      schema: {
        operationId: "getPartitionWarnings",
        summary: "Say why adding partitions needs force: the topic is compacted, or a pipeline keeps state for it",
        tags,
        params: topicParams,
        response: responses({ 200: object({ warnings: array(text()) }) }),
      },
    },
    async ({ caller, params }) => {
      const { admin } = await caller.client();
      await admin.describeTopic(params.topic, { signal: caller.signal });
      return { warnings: await admin.partitionWarnings(params.topic, { signal: caller.signal }) };
    },
  );

  app.post(
    "/v1/topics/:topic/partitions",
    {
      schema: {
        operationId: "addPartitions",
        summary: "Add partitions; the SDK keeps each key in order",
        body: object(
          { partitions: integer("The new total.", count) },
          { force: boolean("Add them despite the partition warnings.") },
        ),
        ...change,
      },
    },
    async ({ caller, params, body }, reply) => {
      const { admin } = await caller.client();
      await admin.createPartitions(params.topic, body.partitions, {
        force: body.force,
        warn: false,
        signal: caller.signal,
      });
      return reply.code(204).send();
    },
  );
}

async function describeTopic(varve: Varve, name: string, signal: AbortSignal) {
  const { topicId, partitions, pipeline } = await varve.admin.describeTopic(name, { signal });
  const led = partitions.filter(({ leader }) => leader !== undefined);
  const offsetsAt = async (position: "earliest" | "latest") => {
    const byLeader = [...Map.groupBy(led, ({ leader }) => leader).values()];
    return new Map(
      (await Promise.all(byLeader.map((some) => listOffsets(varve, name, some, position, signal)))).flat(),
    );
  };
  const [starts, ends, [size]] = await Promise.all([
    offsetsAt("earliest"),
    offsetsAt("latest"),
    varve.admin.describeSizes([name], { signal }),
  ]);
  return {
    name,
    topicId,
    pipeline,
    bytes: size?.bytes ?? null,
    diskBytes: size?.diskBytes ?? null,
    remoteBytes: size?.remoteBytes ?? null,
    partitions: partitions.map((one) => ({
      ...one,
      leader: one.leader ?? null,
      startOffset: starts.get(one.partition)?.offset ?? null,
      endOffset: ends.get(one.partition)?.offset ?? null,
      pendingEnd: ends.get(one.partition)?.pendingEnd,
      bytes: size?.partitions[one.partition]?.bytes ?? null,
      remoteBytes: size?.partitions[one.partition]?.remoteBytes ?? null,
    })),
  };
}

/** Looks up the offsets of a topic's partitions. The result is empty if the leader does not respond. */
async function listOffsets(
  varve: Varve,
  topic: string,
  some: readonly PartitionDescription[],
  position: "earliest" | "latest",
  signal: AbortSignal,
) {
  const partitions = some.map(({ partition }) => partition);
  try {
    const listed = await withinDeadline(offsetsMs, "listing offsets", signal, (within) =>
      varve.admin.listOffsets(topic, position, { partitions, allowPendingEnd: true, signal: within }),
    );
    return listed.map((found) => [found.partition, found] as const);
  } catch (error) {
    if (error instanceof ClusterError && !signal.aborted) return [];
    throw error;
  }
}
