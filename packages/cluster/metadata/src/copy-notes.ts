// The notes (keys in the metadata) in which a mirror stores how far its copies can be trusted. See
// docs/formats/metadata.md.

import type { TopicId } from "@varve/model";
import type { MetadataImage, TopicImage } from "./image.ts";
import { mirroredTopics } from "./mirrors.ts";
import { settingsOf } from "./settings.ts";

/**
 * The key that a mirror stores in the metadata once none of the changelogs that it has copied can be ahead of
 * their stream pipeline's output.
 */
export const stagedNote = "staged";
export const staleNotePrefix = "stale ";

export function isStaged(image: MetadataImage, mirrorName: string): boolean {
  return settingsOf(image, "mirror-notes", mirrorName).has(stagedNote);
}

/**
 * Whether a mirror's copy of a topic may have missed a tombstone, and so may hold a key that its source has
 * deleted.
 */
export function isStale(image: MetadataImage, mirrorName: string, topicId: TopicId): boolean {
  return settingsOf(image, "mirror-notes", mirrorName).has(staleNotePrefix + topicId);
}

export function staleCopies(image: MetadataImage, mirrorName: string): TopicImage[] {
  return mirroredTopics(image, mirrorName).filter(({ topicId }) => isStale(image, mirrorName, topicId));
}
