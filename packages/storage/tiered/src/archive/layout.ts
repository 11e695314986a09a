// The keys of one cluster's objects. Layout: docs/formats/tiered-storage.md.

import type { Offset, PartitionId, TopicId } from "@varve/model";
import type { ManifestName, SegmentName } from "../contract.ts";

const segmentPattern = /^(\d{20})-([0-9a-z-]{1,32})\.(?:log|meta)$/;
const manifestPattern = /^(\d{10})-(\d{20})-(\d{20})\.manifest$/;

function padded(value: number, digits = 20): string {
  return String(value).padStart(digits, "0");
}

/**
 * The name of a cluster's directory in the bucket. A cluster id is normally a valid key. Any other is escaped,
 * with a dot that tells it from those.
 */
export function clusterDirectory(clusterId: string): string {
  if (/^[\w-]+$/.test(clusterId)) return clusterId;
  return `_${clusterId.replace(/[^\w-]/g, (char) => `.${char.charCodeAt(0).toString(16)}.`)}`;
}

export function isTopicDirectory(name: string): name is TopicId {
  return /^[\w-]{21}[AQgw]$/.test(name);
}

export class Layout {
  readonly root: string;

  /**
   * Creates the key layout of one cluster.
   * @param directory from `clusterDirectory` or a listing.
   */
  constructor(directory: string) {
    this.root = `${directory}/`;
  }

  topic(topicId: TopicId): string {
    return `${this.root}${topicId}/`;
  }

  /** The key prefix of an empty marker object, whose name identifies the topic from which this one was restored. */
  sources(topicId: TopicId): string {
    return `${this.topic(topicId)}restored-from/`;
  }

  topicManifests(topicId: TopicId): string {
    return `${this.topic(topicId)}manifests/`;
  }

  manifests({ topicId, partition }: PartitionId): string {
    return `${this.topicManifests(topicId)}${partition}/`;
  }

  manifest(id: PartitionId, { leaderEpoch, endOffset, startOffset }: ManifestName): string {
    return `${this.manifests(id)}${padded(leaderEpoch, 10)}-${padded(endOffset)}-${padded(startOffset)}.manifest`;
  }

  segments({ topicId, partition }: PartitionId): string {
    return `${this.topic(topicId)}segments/${partition}/`;
  }

  data(id: PartitionId, { baseOffset, uploadId }: SegmentName): string {
    return `${this.segments(id)}${padded(baseOffset)}-${uploadId}.log`;
  }

  sidecar(id: PartitionId, { baseOffset, uploadId }: SegmentName): string {
    return `${this.segments(id)}${padded(baseOffset)}-${uploadId}.meta`;
  }
}

/**
 * Parses the name of a segment's object.
 * @param name what follows `Layout.segments` in a key.
 */
export function parseSegmentName(name: string): SegmentName | undefined {
  const [, base, uploadId] = segmentPattern.exec(name) ?? [];
  return uploadId === undefined ? undefined : { baseOffset: Number(base) as Offset, uploadId };
}

/**
 * Parses the name of a manifest's object.
 * @param name what follows `Layout.manifests` in a key.
 */
export function parseManifestName(name: string): ManifestName | undefined {
  const [, epoch, end, start] = manifestPattern.exec(name) ?? [];
  if (epoch === undefined) return undefined;
  return { leaderEpoch: Number(epoch), endOffset: Number(end) as Offset, startOffset: Number(start) as Offset };
}
