// The order in which a mirror copies the kinds of topics. A topic whose records refer to other topics is copied only
// up to a snapshot of the source's end offsets (a cut), and only after those topics have reached theirs. A forced
// failover then finds no record that refers to missing ones.
//
// The catalog topic logs each planned change of a queue, so it precedes the queues' state. A pipeline
// deletes repartition records once its changelog reflects them, so the changelog must arrive before
// that deletion. The changelog may be ahead of those records, since the pipeline can derive them again.

import { type MetadataImage, topicByName } from "@varve/metadata";
import { catalogTopicName, isStateTopic, type MirrorConfig, queueTopicName } from "@varve/model";

/**
 * The kinds of topics, in the order in which a mirror copies them: ordinary topics, the cluster's
 * key-value store ("catalog"), the progress of queues, and the changelog and repartition topics of
 * stream pipelines. Later kinds refer to earlier ones, so in this order a failover never finds state
 * that refers to missing records. For the same reason, the source's end offsets are read in reverse
 * order.
 */
export const stages = ["records", "catalog", "queues", "changelogs", "repartitions"] as const;
export type Stage = (typeof stages)[number];

/**
 * The internal topics that a mirror of a whole cluster (a standby) copies: the progress of queues, and
 * the cluster's key-value store.
 */
export const stateTopicNames: readonly string[] = [queueTopicName, catalogTopicName];

const pipelineTopic = /^(.+)\.(changelog|repartition)$/;

/** The id of the pipeline, and so of the group, that a changelog or repartition topic belongs to. */
export function pipelineOf(topicName: string): string | undefined {
  return pipelineTopic.exec(topicName)?.[1];
}

/**
 * Returns the step in which a mirror copies this topic. Ordinary topics ("records") come first, and
 * then the queue and stream pipeline state that refers to them.
 */
export function stageOf(image: MetadataImage, mirror: MirrorConfig, topicName: string): Stage {
  const isCompacted = (name: string) => topicByName(image, name)?.config["cleanup.policy"].includes("compact");
  const config = topicByName(image, topicName)?.config;
  if (config !== undefined && isStateTopic(topicName, config))
    return topicName === catalogTopicName ? "catalog" : "queues";
  if (mirror.protocol !== "varve") return "records";
  const [, pipelineId, role] = pipelineTopic.exec(topicName) ?? [];
  return role !== undefined && isCompacted(`${pipelineId}.changelog`) ? (`${role}s` as Stage) : "records";
}
