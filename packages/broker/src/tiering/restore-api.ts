// Serves the calls of `varve topic restore` from the broker's object store.

import type { RestoreApi } from "@varve/api";
import { ClusterError, type NodeId, type TopicId } from "@varve/model";
import { type BucketArchive, Restorer, type RestorerOptions, type RestoreTarget } from "@varve/tiered";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";

export interface RestoreApiOptions extends Pick<RestorerOptions, "clock" | "logger" | "closed"> {
  readonly nodeId: NodeId;
  readonly metadata: Pick<AppliedMetadata, "image" | "index" | "waitImage">;
  /** The object store with the tiered segments. Undefined without `remote.storage.url`. */
  readonly archive: BucketArchive | undefined;
}

const restoreKey = "remote.storage.restore";

export function restoreApi({ nodeId, metadata, archive, ...options }: RestoreApiOptions): RestoreApi {
  const targetOf = (topicId: TopicId): RestoreTarget | undefined => {
    const topic = metadata.image.topics.get(topicId);
    if (topic === undefined) return undefined;
    const config = Object.fromEntries([...topic.configTexts].filter(([key]) => key !== restoreKey));
    const isRestoring = topic.config[restoreKey];
    return { topicName: topic.name, partitionCount: topic.partitions.size, config, isRestoring };
  };
  const restorer = archive && new Restorer({ ...options, archive, targetOf });
  const required = () => {
    if (restorer === undefined) throw new ClusterError("INVALID_CONFIG", `broker ${nodeId} has no remote.storage.url`);
    return restorer;
  };
  return {
    listArchivedTopics: async (after, signal) => required().listArchivedTopics(after, signal),
    describeArchivedTopic: async (source, from, signal) => required().describeArchivedTopic(source, from, signal),
    async restorePartition(request, signal) {
      if (request.brokerId !== nodeId)
        throw new ClusterError("INVALID_REQUEST", `this is broker ${nodeId}, not ${request.brokerId}`);
      return required().restorePartition(request, signal);
    },
  };
}
