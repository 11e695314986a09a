// Cluster metadata: records, images and deltas. packages/controller decides which records to write.

export type { BalancePlan, RunningMove } from "./balance-records.ts";
export { decodeForeignRecord, decodeRecord, encodeRecord } from "./codec.ts";
export * from "./copy-notes.ts";
export * from "./deleted-topics.ts";
export type { MetadataDelta, TopicDelta } from "./delta.ts";
export { deltaBetween } from "./delta.ts";
export { slowBrokers, unseatedBrokers, withoutDemoted } from "./demoted-seats.ts";
export type { BrokerImage, MetadataImage, PartitionImage, SettingTexts, TopicImage } from "./image.ts";
export {
  awaitsVerification,
  brokerAddress,
  canCollide,
  defaultTopicConfig,
  effectiveMinInSync,
  emptyImage,
  isMoveInSync,
  topicByName,
  topicConfigOf,
  unifiedName,
} from "./image.ts";
export * from "./mirrors.ts";
export { pipelineTopicOf } from "./pipeline-topics.ts";
export type * from "./record.ts";
export { decodeRecords, encodeRecords, RecordListWriter } from "./record-list.ts";
export {
  addressLengthMax,
  brokerAddressesMax,
  failureDomainLengthMax,
  listenersProblem,
  recordProblem,
} from "./record-rules.ts";
export { replay, replayAll, replaySteps } from "./replay.ts";
export { hasManyTopics, isSlowToReplay } from "./replay-setting.ts";
export { aclFilterProblem, credentialsProblem } from "./security-rules.ts";
export { effectiveSetting, hasNode, settingsOf } from "./settings.ts";
export { snapshotLength, snapshotRecords } from "./snapshot.ts";
export type { Change } from "./sorted-map.ts";
export { SortedMap } from "./sorted-map.ts";
export { offsetsTopicOf, stateTopicOf } from "./state-topics.ts";
export { inheritsDefault } from "./topic-inheritance.ts";
export * from "./torn-ranges.ts";
