// The controller: the only writer of cluster metadata, replicated by a Raft quorum of one or more
// nodes.

export {
  type Controller,
  type ControllerLog,
  type ControllerOptions,
  type ControllerPorts,
  startController,
} from "./controller.ts";
export { noTopicId, type TopicDefaults } from "./decide/create-topics.ts";
export { freshUuid } from "./fresh-ids.ts";
export * from "./limits.ts";
export type {
  Leadership,
  LogEntry,
  LogSnapshot,
  MetadataLog,
  MetadataLogListener,
  ProposalOutcome,
} from "./metadata-log.ts";
export { openQuorum, raftLimits } from "./quorum/open-quorum.ts";
export type { Quorum, QuorumOptions, QuorumPorts, Voter } from "./quorum/quorum.ts";
export { logBytesMin } from "./snapshots.ts";
