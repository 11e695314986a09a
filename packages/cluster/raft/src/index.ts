// Raft consensus as a pure state machine, without clock, disk or network. See docs/architecture.md
// for its place in the metadata path.

export { decodeContent, decodeMessage, encodeContent, encodeMessage } from "./codec.ts";
export { type Configuration, type ConfigurationChange, membersOf } from "./configuration.ts";
export type { Entry, EntryContent, LogEnd, Snapshot } from "./entry.ts";
export type { Message, MessageBody, MessageOf } from "./message.ts";
export { type Proposed, Raft, type RaftStatus } from "./raft.ts";
export type { HardState, Persisted, ReadState, Ready } from "./ready.ts";
export type { RaftOptions } from "./state.ts";
