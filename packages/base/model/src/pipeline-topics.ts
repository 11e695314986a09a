// The topics that a pipeline with state owns, and the warnings about changes that harm state or tables.

/** Identifies a changelog or repartition topic that a stateful stream pipeline has created for itself. */
export interface PipelineTopic {
  /** The id of the pipeline, which is also that of its consumer group. */
  readonly id: string;
  readonly role: "changelog" | "repartition";
}

/**
 * Reads a topic name as `<pipeline>.changelog` or `<pipeline>.repartition`. A match is no proof: an application
 * may give such a name to a topic of its own.
 */
export function parsePipelineTopic(name: string): PipelineTopic | undefined {
  const dot = name.lastIndexOf(".");
  const role = name.slice(dot + 1);
  return dot > 0 && (role === "changelog" || role === "repartition") ? { id: name.slice(0, dot), role } : undefined;
}

/** Describes a pipeline's topic for a message, as in "the changelog of pipeline revenue". */
export function pipelineTopicText({ id, role }: PipelineTopic): string {
  return `the ${role === "changelog" ? role : "repartition topic"} of pipeline ${id}`;
}

export function pipelineDeletionWarning(name: string, owner: PipelineTopic): string {
  const loss = owner.role === "changelog" ? "the state" : "the records that the state does not include yet";
  return `${name} is ${pipelineTopicText(owner)}; deleting it loses ${loss}. To start the pipeline over, call \`rebuildState\``;
}

/**
 * Returns a warning against adding partitions to a topic that is compacted, or belongs to a pipeline. Undefined
 * for any other topic.
 */
export function topicGrowthWarning(
  name: string,
  owner: PipelineTopic | undefined,
  isCompacted: boolean,
): string | undefined {
  if (owner !== undefined)
    return `adding partitions to ${name}, ${pipelineTopicText(owner)}, separates keys from their state, so the pipeline needs \`rebuildState\``;
  if (!isCompacted) return undefined;
  return `adding partitions moves keys, and ${name} is compacted: it keeps their old rows in the old partitions, where a later value or tombstone does not delete them. Copy it to a new topic instead`;
}

/** Returns a warning against adding partitions to an input topic of a stateful pipeline. */
export function inputGrowthWarning(name: string, pipelineId: string): string {
  return `adding partitions moves keys, and pipeline ${pipelineId} keeps state for ${name}: it stops, unless that input is repartitioned (\`repartition: true\`, or \`groupBy\`)`;
}

/** Starts the metadata of the offsets that a pipeline with state commits. See docs/formats/changelog.md. */
export const notePrefix = "varve-state ";

/**
 * Whether a committed offset's metadata belongs to an input that its pipeline repartitions. Only such inputs have a
 * stream time in their metadata.
 */
export function isSourceNote(metadata: string): boolean {
  return metadata.startsWith(notePrefix) && metadata.includes('"timeMs":');
}
