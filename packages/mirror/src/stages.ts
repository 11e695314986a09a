// The order in which a mirror copies the kinds of topics. A topic whose records say something about other topics is
// copied only up to a cut, after those topics have reached theirs. A forced promotion then finds no such record
// without what it stands for.

import { type MetadataImage, topicByName } from "@varve/metadata";
import { catalogTopicName, featureLevels, isStateTopic, type MirrorConfig, queueTopicName } from "@varve/model";

/**
 * The kinds of topics, in the order in which a mirror copies them. Their end offsets in the source
 * are read in reverse order, so that state never gets ahead of the records that it refers to.
 *
 * The catalog precedes the queues, since it records an intent before it changes a queue. Changelogs
 * precede repartition topics: a pipeline deletes the repartition records that its state includes,
 * so the state must arrive before that deletion. State may be ahead of those records, since the
 * pipeline can derive them again.
 */
export const stages = ["records", "catalog", "queues", "changelogs", "repartitions"] as const;
export type Stage = (typeof stages)[number];

/** The internal topics that a standby copies. */
export const stateTopicNames: readonly string[] = [queueTopicName, catalogTopicName];

const pipelineTopic = /^(.+)\.(changelog|repartition)$/;

/** The id of the pipeline, and so of the group, that a changelog or repartition topic belongs to. */
export function pipelineOf(topicName: string): string | undefined {
  return pipelineTopic.exec(topicName)?.[1];
}

/**
 * Returns the stage in which a topic is copied. The supervisor and the partitions' leaders must
 * agree on it, so pipelines' topics get their own stages only from the feature level that all of
 * them understand.
 */
export function stageOf(image: MetadataImage, mirror: MirrorConfig, topicName: string): Stage {
  const isCompacted = (name: string) => topicByName(image, name)?.config["cleanup.policy"].includes("compact");
  const config = topicByName(image, topicName)?.config;
  if (config !== undefined && isStateTopic(topicName, config))
    return topicName === catalogTopicName ? "catalog" : "queues";
  if (mirror.protocol !== "varve" || image.featureLevel < featureLevels.mirroredPipelines) return "records";
  const [, pipelineId, role] = pipelineTopic.exec(topicName) ?? [];
  return role !== undefined && isCompacted(`${pipelineId}.changelog`) ? (`${role}s` as Stage) : "records";
}
