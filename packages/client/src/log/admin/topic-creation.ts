// `admin.createTopics`: creates topics, and describes those that may exist already.

import type { NewTopic, Outcome, TopicDescription, TopicSummary } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { sendNewTopics } from "../topic-setup/create-topic.ts";
import { configMap, type TopicSpec } from "../topic-setup/topic-spec.ts";
import type { CreateTopicOptions } from "./admin-options.ts";
import { specOf, type TopicToCreate } from "./admin-options.ts";

interface TopicDescriber {
  describeTopics(names: readonly string[], options: CallOptions): Promise<readonly Outcome<TopicDescription>[]>;
}

/**
 * Creates topics, and describes those that may exist already.
 * @returns one outcome per topic, in request order.
 */
export async function createTopics(
  context: ClientContext,
  describer: TopicDescriber,
  specs: readonly TopicToCreate[],
  options: CreateTopicOptions,
): Promise<readonly Outcome<TopicSummary>[]> {
  const topics = specs.map(specOf);
  for (const topic of topics) {
    if (typeof topic === "string")
      throw new ClusterError("INVALID_CONFIG", `a topic to create is an object, as in { name: "${topic}" }`);
    context.unknownOptions.check("createTopic", topic);
  }
  const newTopics: readonly NewTopic[] = topics.map(({ name, partitions, replicationFactor, config }) => ({
    name,
    partitionCount: partitions,
    replicationFactor,
    config: configMap(config),
    isDeadLetter: false,
  }));
  const { ifNotExists, ...changeOptions } = options;
  context.unknownOptions.check("admin", changeOptions);
  const { validateOnly = false, signal } = options;
  const outcomes = await sendNewTopics(context, newTopics, validateOnly, signal);
  const existing = topics.filter((topic, at) => {
    const outcome = outcomes[at]!;
    return (
      (topic.ifNotExists ?? ifNotExists) && outcome.kind === "failed" && outcome.failure.code === "TOPIC_ALREADY_EXISTS"
    );
  });
  if (existing.length === 0) return outcomes;
  const summaries = await summarize(context, describer, existing, signal);
  return outcomes.map((outcome, at) => summaries.get(topics[at]!) ?? outcome);
}

async function summarize(
  context: ClientContext,
  describer: TopicDescriber,
  topics: readonly TopicSpec[],
  signal: AbortSignal | undefined,
): Promise<Map<TopicSpec, Outcome<TopicSummary>>> {
  const names = topics.map(({ name }) => name);
  // A topic that another client has just created may not have reached this client's broker yet.
  await Promise.allSettled(names.map((name) => context.metadata.resolve(name, signal)));
  const described = await describer.describeTopics(names, { signal });
  return new Map(
    described.map((outcome, at) => [
      topics[at]!,
      outcome.kind === "ok" ? { kind: "ok", value: summaryOf(outcome.value) } : outcome,
    ]),
  );
}

function summaryOf({ name, topicId, partitions }: TopicDescription): TopicSummary {
  return { name, topicId, partitionCount: partitions.length, replicationFactor: partitions[0]!.replicas.length };
}
