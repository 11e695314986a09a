// The archive of a broker without `remote.storage.url`. Such a broker can still accept a tiered topic's writes.

import { ClusterError, type NodeId } from "@varve/model";
import type { Archive } from "@varve/tiered";

export function missingArchive(nodeId: NodeId): Archive {
  const fail = (): never => {
    throw new ClusterError("KAFKA_STORAGE_ERROR", `broker ${nodeId} has no remote.storage.url`);
  };
  const reject = async () => fail();
  return {
    reader: { read: reject, findByTime: reject, state: reject },
    upload: reject,
    isIntact: reject,
    writeManifest: reject,
    readManifest: reject,
    list: fail,
    describe: reject,
    keep: reject,
    keptTopics: reject,
    delete: reject,
    deleteTopic: reject,
  };
}
