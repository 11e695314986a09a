// Reads and conditional appends of single keys. keys.proto describes the fields.

import type { Offset, TopicId } from "@varve/model";
import type { Outcome } from "./outcome.ts";

/** A place in a partition, up to which a key was read. */
export interface KeyPosition {
  readonly offset: Offset;
  readonly epoch: number;
}

/** The `epoch` of a position that is known only by its offset. */
export const uncheckedEpoch = -2;

/** A call about some keys of one topic, to the leader of their partitions. */
export interface KeyRequest<Entry> {
  readonly topicId: TopicId;
  readonly maxWaitMs: number;
  readonly entries: readonly Entry[];
}

export interface KeyRead {
  readonly key: Uint8Array;
  readonly after: KeyPosition | undefined;
  readonly limit: number;
  readonly isLatest: boolean;
  readonly follows: boolean;
}

export interface KeyRecord {
  readonly offset: Offset;
  readonly leaderEpoch: number;
  readonly timestampMs: number;
  readonly content: Uint8Array;
}

export interface KeyPage {
  readonly records: readonly KeyRecord[];
  readonly next: KeyPosition;
  readonly more: boolean;
}

export interface KeyAppend {
  readonly batch: Uint8Array;
  readonly after: KeyPosition;
  readonly isUnconditional: boolean;
}

export interface KeyAppendResult {
  /** Undefined after a conflict. */
  readonly next: KeyPosition | undefined;
  readonly isUncertain: boolean;
}

/** The calls of a partition's leader, for a topic with `key.index`. Each has one result per entry. */
export interface KeyApi {
  readKeys(request: KeyRequest<KeyRead>, signal: AbortSignal): Promise<readonly Outcome<KeyPage>[]>;
  appendKeys(request: KeyRequest<KeyAppend>, signal: AbortSignal): Promise<readonly Outcome<KeyAppendResult>[]>;
}
