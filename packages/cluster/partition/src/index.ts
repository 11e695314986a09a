// A replicated partition: leader and follower roles, the high watermark and replication streams.
// Storage, transport and leader election belong to other packages.

export type { CommitCallback, CommitWait } from "./commit-waiters.ts";
export { type Truncation, truncationFor } from "./divergence.ts";
export { type FollowerState, Followership } from "./followership.ts";
export { leastSecuredEnd } from "./high-watermark.ts";
export type { LogHistory } from "./history.ts";
export type { IsrProposal, IsrResponse } from "./isr-state.ts";
export { type LeaderState, Leadership, type LeadershipListener, lagChecks } from "./leadership.ts";
export { type AppendAdmission, type LeaderLookup, Partition, waitingAppendsMax } from "./partition.ts";
export { type CopyRates, CopyThrottle, type OutpacedCopies } from "./replication/copy-throttle.ts";
export { FollowerStream } from "./replication/follower-stream.ts";
export { LeaderStream, replicationMessageBytesMax } from "./replication/leader-stream.ts";
export { PartitionMap } from "./replication/partition-map.ts";
