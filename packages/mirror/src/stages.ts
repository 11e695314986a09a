// The order in which a mirror copies the kinds of topics. A topic whose records say something about other topics is
// copied only up to a cut, after those topics have reached theirs. A forced promotion then finds no such record
// without what it stands for.

import { type MetadataImage, topicByName } from "@varve/metadata";
import { catalogTopicName, featureLevels, isStateTopic, type MirrorConfig, queueTopicName } from "@varve/model";

/**
 * The kinds of topics, in the order in which a mirror copies them. Their end offsets in the source are
 * read in reverse order, so that copied state never refers to records that the mirror lacks.
 *
 * The catalog topic logs each planned change of a queue, so it precedes the queues' state. A pipeline
 * deletes repartition records once its changelog reflects them, so the changelog must arrive before
 * that deletion. It may be ahead of those records, since the pipeline can derive them again.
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
 * Returns a topic's place in a mirror's copy order, in which records precede the state that refers to
 * them. All brokers must agree on the order, so a pipeline's topics count as plain "records" until
 * every broker is upgraded.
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
