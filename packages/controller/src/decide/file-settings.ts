// Stores what each broker's settings file says. A topic default from the files takes effect once all
// registered brokers agree on it, so that neither a failover nor one stale file changes it. See
// docs/decisions/0030-settings.md.

import { type MetadataImage, type MetadataRecord, replayAll, type SettingRecord, settingsOf } from "@varve/metadata";
import { ClusterError, type NodeId, parseSetting, topicDefaultKeys } from "@varve/model";
import type { Decision } from "./decision.ts";
import { withPartitionChanges } from "./default-change.ts";
import { replaceNodeSettings } from "./node-settings.ts";

/**
 * Stores the values of a broker's settings file in the metadata.
 * @throws {ClusterError} as `ControllerApi.publishSettings`.
 */
export function publishSettings(
  image: MetadataImage,
  brokerId: NodeId,
  brokerEpoch: number,
  file: ReadonlyMap<string, string>,
): Decision<void> {
  if (image.brokers.get(brokerId)?.epoch !== brokerEpoch)
    throw new ClusterError("STALE_BROKER_EPOCH", `broker ${brokerId} is not registered in epoch ${brokerEpoch}`);
  const texts = new Map<string, string>();
  for (const [key, text] of file) {
    const parsed = parseSetting("cluster", key, text);
    if ("problem" in parsed) throw new ClusterError("INVALID_CONFIG", parsed.problem);
    texts.set(key, parsed.text);
  }
  return {
    records: withAgreedDefaults(image, replaceNodeSettings(image, "broker-file", brokerId, texts)),
    response: undefined,
  };
}

/**
 * Returns the metadata records that unregister a broker and drop its settings. They also apply any topic default
 * on which all settings files but this broker's agree.
 */
export function removalRecords(image: MetadataImage, brokerId: NodeId): readonly MetadataRecord[] {
  return withAgreedDefaults(image, [
    { kind: "remove-broker", brokerId },
    ...replaceNodeSettings(image, "broker", brokerId, new Map()),
    ...replaceNodeSettings(image, "broker-file", brokerId, new Map()),
    ...replaceNodeSettings(image, "node-memory", brokerId, new Map()),
  ]);
}

/**
 * Adds the records that put into force the topic defaults on which all brokers' files agree. Fenced brokers count
 * too, or one stale file would decide while the other brokers are down.
 */
function withAgreedDefaults(image: MetadataImage, records: readonly MetadataRecord[]): readonly MetadataRecord[] {
  const after = replayAll(image, records);
  const files = [...after.brokers.keys()].map((id) => settingsOf(after, "broker-file", id));
  const inForce = settingsOf(after, "cluster-file");
  const agreed = topicDefaultKeys.flatMap((key): SettingRecord[] => {
    const values = new Set(files.map((file) => file.get(key)));
    const [value] = values;
    const isNew = values.size === 1 && value !== inForce.get(key);
    return isNew ? [{ kind: "setting", resourceType: "cluster-file", resourceName: "", key, value }] : [];
  });
  return withPartitionChanges(image, [...records, ...agreed]);
}
