// A topic as target: checks or creates it, and works out the guarantee. Writing is in topic-sink.ts.

import type { TopicDescription, TopicSpec } from "@varve/client";
import { ignoring } from "@varve/model";
import type { Context } from "../context.ts";
import { ReplayError } from "../error.ts";
import { precedesGrowth } from "../growth-spans.ts";
import { logBounds, type TopicRange } from "../range.ts";
import type { TopicTarget } from "../spec.ts";
import { omittedAgeMsMaxOf } from "./batch-origins.ts";
import { canReadPending } from "./pending-batches.ts";
import type { Target } from "./target.ts";
import { checkOutput, historyOf } from "./topic-loss.ts";
import { TopicSink } from "./topic-sink.ts";
import type { TopicState } from "./topic-state.ts";
import { overwriteWarnings } from "./topic-warnings.ts";

type Config = Readonly<Record<string, string>>;

export function topicTarget(
  context: Context,
  { topic, compression = "none" }: TopicTarget,
  clusterId: string,
): Target<TopicState> {
  const { varve, signal } = context;
  if (topic === "__consumer_offsets")
    throw new ReplayError("invalid", `cannot replay into the internal topic ${topic}`);
  return {
    label: `topic ${topic}`,
    identity: `topic ${topic}`,
    isGone: async ({ state }) => (await findTopic(context, topic))?.topicId !== state.topicId,
    isLike: ({ state }) => state?.topicId !== undefined,

    async checkWritten(step, isFinished) {
      const config = await readConfig(context, topic);
      return checkOutput(context, { topic, clusterId, isCompacted: isCompacted(config), step }, isFinished);
    },

    async plan(source, saved) {
      const existing = await findTopic(context, topic);
      if (existing === undefined)
        await varve.admin.createTopic(await likeSource(context, source, topic), { validateOnly: true, signal });
      const config = await readConfig(context, existing === undefined ? source.topic : topic);
      const notes =
        existing === undefined
          ? [`${topic} will be created like ${source.topic}.`]
          : saved === undefined
            ? await describeExisting(context, source, existing, config)
            : [];
      if (saved === undefined && (await precedesGrowth(context, source)))
        notes.push(
          `${source.topic} has grown, so records are partitioned by key, which keeps each key's order in ${topic}.`,
        );
      else if (saved === undefined && existing !== undefined && (await gainsKeyIndex(context, source, topic)))
        notes.push(`${topic} has a key index, so records are partitioned by key, and merged by timestamp.`);
      const risks: string[] = [];
      if (config["unclean.leader.election.enable"] === "true") {
        risks.push(`${topic} allows unclean leader election, which can lose or repeat acknowledged records.`);
      }
      if (saved !== undefined && (await mayHaveDeletedPending(context, topic, saved.state, config))) {
        risks.push(
          `Retention or compaction may have removed the last batches from ${topic}. They repeat if the replay's producer id has expired.`,
        );
      }
      if (saved !== undefined && !(await canReadPending(context, topic, saved.state))) {
        risks.push(
          `This user may not read ${topic}, so the last batches repeat if the replay's producer id has expired.`,
        );
      }
      const mayOverwrite = saved === undefined && existing !== undefined && isCompacted(config);
      return {
        isCompacted: isCompacted(config),
        guarantee: risks.length === 0 ? "exactly once" : "at least once",
        notes: [...notes, ...risks],
        warnings: mayOverwrite ? await overwriteWarnings(context, source, topic) : [],
      };
    },

    async open(source, saved) {
      const state = saved?.state ?? (await initialState(context, source, topic, clusterId));
      const config = await readConfig(context, topic);
      const limitKey =
        Number(config["segment.bytes"]) < Number(config["max.message.bytes"]) ? "segment.bytes" : "max.message.bytes";
      const keepsPartitions = state.partitions.length === source.partitionCount && !state.joinsKeys;
      // A codec's output may differ between versions, so a compressed batch cannot be built again.
      const isPlain = keepsPartitions && compression === "none";
      const sink = new TopicSink(context, state, {
        topic,
        compression,
        keepsPartitions,
        batchBytesMax: Number(config[limitKey]),
        limitKey,
        needsKeys: isCompacted(config),
        omittedAgeMsMax: isPlain ? omittedAgeMsMaxOf(await readConfigIfAllowed(context, source.topic)) : undefined,
      });
      if (saved !== undefined) await sink.recover(saved);
      return sink;
    },
  };
}

export async function readConfig({ varve, signal }: Context, topic: string): Promise<Config> {
  return Object.fromEntries(
    (await varve.admin.describeConfigs(topic, { signal })).map(({ key, value }) => [key, value]),
  );
}

/** Like `readConfig`, but returns no settings to a user who may not see them. */
export async function readConfigIfAllowed(context: Context, topic: string): Promise<Config> {
  return (await readConfig(context, topic).catch(ignoring("TOPIC_AUTHORIZATION_FAILED"))) ?? {};
}

export function isCompacted(config: Config): boolean {
  return config["cleanup.policy"]?.includes("compact") === true;
}

function findTopic({ varve, signal }: Context, topic: string): Promise<TopicDescription | undefined> {
  return varve.admin.describeTopic(topic, { signal }).catch(ignoring("UNKNOWN_TOPIC_OR_PARTITION"));
}

/**
 * Builds the specification of a new target topic, with the source's layout and settings, except those that would
 * reject or replace old timestamps.
 */
async function likeSource({ varve, signal }: Context, source: TopicRange, name: string): Promise<TopicSpec> {
  const { replicas, targetReplicas } = (await varve.admin.describeTopic(source.topic, { signal })).partitions[0]!;
  const entries = await varve.admin.describeConfigs(source.topic, { signal });
  // A mirror or a restore records its state in settings that no client may set. And the copy has other offsets.
  const copied = entries.filter(({ key, isSet }) => isSet && !/^(mirror|restore|queue\.start)\./.test(key));
  const config = Object.fromEntries(copied.map(({ key, value }) => [key, value]));
  const keepTimestamps: Config = {
    "message.timestamp.type": "CreateTime",
    "message.timestamp.before.max.ms": String(Number.MAX_SAFE_INTEGER),
  };
  for (const { key, value } of entries)
    if (key in keepTimestamps && value !== keepTimestamps[key]) config[key] = keepTimestamps[key]!;
  return {
    name,
    partitions: source.partitionCount,
    replicationFactor: targetReplicas.length || replicas.length,
    config,
  };
}

async function initialState(
  context: Context,
  source: TopicRange,
  topic: string,
  clusterId: string,
): Promise<TopicState> {
  const { varve, signal } = context;
  if ((await findTopic(context, topic)) === undefined) {
    const spec = await likeSource(context, source, topic);
    // The request of a killed run may have created it meanwhile.
    await varve.admin.createTopic(spec, { signal }).catch(ignoring("TOPIC_ALREADY_EXISTS"));
  }
  const ends = await varve.admin.listOffsets(topic, "latest", { signal });
  const { topicId } = await varve.admin.describeTopic(topic, { signal });
  const partitions = ends.map(({ offset }) => ({ start: offset!, end: offset!, sequence: 0 }));
  const history = historyOf(clusterId, ends);
  const joinsKeys =
    (await precedesGrowth(context, source)) || (await gainsKeyIndex(context, source, topic)) || undefined;
  return { topicId, history, joinsKeys, ...(await varve.raw.initProducerId(signal)), partitions, pending: [] };
}

/** Whether only the target demands that each key is in the partition of its hash. */
async function gainsKeyIndex(context: Context, source: TopicRange, topic: string): Promise<boolean> {
  const isIndexed = async (name: string) => (await readConfigIfAllowed(context, name))["key.index"] === "true";
  return (await isIndexed(topic)) && !(await isIndexed(source.topic));
}

async function describeExisting(
  context: Context,
  source: TopicRange,
  { name, partitions }: TopicDescription,
  config: Config,
): Promise<string[]> {
  const notes: string[] = [];
  const ends = await logBounds(context, name, "latest", [...partitions.keys()]);
  if (name === source.topic)
    notes.push(
      "The target is the source: its consumers will see these records a second time.",
      "A queue skips the copy of a job with an id while it remembers that id, since the copy has the same timestamp.",
    );
  else if (ends.some((end) => end > 0)) notes.push(`${name} already has records; the replay appends to them.`);
  if (partitions.length !== source.partitionCount) {
    notes.push(
      `The partition count changes from ${source.partitionCount} to ${partitions.length}: records are partitioned by key, and merged by timestamp.`,
    );
  }
  if (config["message.timestamp.type"] === "LogAppendTime")
    notes.push(`${name} uses LogAppendTime and replaces the timestamps.`);
  else if (retentionMs(config) < retentionMs(await readConfig(context, source.topic))) {
    notes.push(
      `${name} has a shorter retention.ms than the source, so it may delete the copies before their originals.`,
    );
  }
  return notes;
}

function retentionMs(config: Config): number {
  const isKeptForever = config["retention.ms"] === "-1" || !config["cleanup.policy"]!.includes("delete");
  return isKeptForever ? Number.POSITIVE_INFINITY : Number(config["retention.ms"]);
}

/**
 * Whether retention or compaction may have removed a checkpointed batch from the target, so that reading cannot
 * show that it was stored.
 */
async function mayHaveDeletedPending(
  context: Context,
  topic: string,
  { pending, partitions }: TopicState,
  config: Config,
): Promise<boolean> {
  const touched = [...new Set(pending)];
  const starts = await logBounds(context, topic, "earliest", touched);
  return touched.some((partition, at) => isCompacted(config) || starts[at]! > partitions[partition]!.end);
}
