// Options of a group member, and their translation into the settings sent to the coordinator.

import type { AssignorName, MemberSettings } from "@varve/api";
import { ClusterError, type LogPlaceInput, type Offset, validateGroupId, validateTopicName } from "@varve/model";
import type { groupBounds, Values } from "../../base/options/options.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import type { ConsumerOptions } from "../consumer/consumer-options.ts";

/** Topic names, or a pattern that also matches topics created later. */
export type Subscription = string | readonly string[] | RegExp;

export interface MemberIdentity {
  readonly memberId: string;
  readonly memberEpoch: number;
}

/** What an offset commit stores for one partition: the offset, its leader epoch and a metadata text. */
export interface Checkpoint {
  /** The offset of the next record to read. */
  readonly offset: Offset;
  /** The leader epoch of the record before `offset`, if known. */
  readonly leaderEpoch: number | undefined;
  readonly metadata: string;
}

/**
 * Called when a member's partitions are assigned, revoked or lost. May return a promise, which the
 * member awaits. An error closes the member.
 */
export type RebalanceCallback = (partitions: readonly TopicPartition[], member: MemberIdentity) => unknown;

/**
 * The options of a consumer group's member. The ranges of the numeric options are in `groupBounds`
 * and `consumerBounds`.
 */
export interface GroupOptions extends Omit<ConsumerOptions, "partitions" | "includeRedriven" | "key"> {
  /** The consumer group's id. Members with the same id share the partitions. */
  readonly group: string;
  /** Where to start in partitions without a committed offset. Default "latest", the end at the time of the call. */
  readonly from?: LogPlaceInput | undefined;
  /**
   * What to do if the position is outside the log, like Kafka's `auto.offset.reset`. By default an
   * offset that retention has passed resets to "earliest", and any other throws.
   */
  readonly onOutOfRange?: ConsumerOptions["onOutOfRange"];
  /** Aborts the handlers' signals and closes the member, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How partitions are spread over the members. The group uses the assignor that most members name,
   * or "uniform" if none does.
   */
  readonly assignor?: AssignorName | undefined;
  /** Makes the member static: a restart within the session timeout keeps its partitions. */
  readonly instanceId?: string | undefined;
  /** Names the member in `varve group desc`. */
  readonly clientId?: string | undefined;
  /** A member that sends no heartbeat for this long loses its partitions. Default 45,000. */
  readonly sessionTimeoutMs?: number | undefined;
  /**
   * A dynamic member loses its partitions this long after its connection closes, unless it
   * reconnects. A node closes the connection of a process that is blocked for 20 s. Default 1,000.
   */
  readonly disconnectTimeoutMs?: number | undefined;
  /** Time limit for one loop body, handler call or callback. Default 300,000. */
  readonly processingTimeoutMs?: number | undefined;
  /** Finished records are committed in the background after this delay. Default 1,000. */
  readonly commitIntervalMs?: number | undefined;
  /** How long closing waits for records in progress. Default 30,000. */
  readonly closeTimeoutMs?: number | undefined;
  /** Runs before the first record of newly assigned partitions. */
  readonly onAssigned?: RebalanceCallback | undefined;
  /** Runs after the partitions' last record and before their final commit, also when closing. */
  readonly onRevoked?: RebalanceCallback | undefined;
  /** Runs instead of `onRevoked` if the member was fenced. It can no longer commit. */
  readonly onLost?: RebalanceCallback | undefined;
  /** Called when the coordinator has acknowledged a commit of these offsets. */
  readonly onCommitted?:
    | ((offsets: readonly (TopicPartition & Checkpoint)[], member: MemberIdentity) => void)
    | undefined;
  /**
   * Called when a partition's log does not hold offset `from`, so that reading continues at `to`.
   */
  readonly onReset?: ((reset: TopicPartition & { readonly from: Offset; readonly to: Offset }) => void) | undefined;
}

export interface GroupConsumerOptions extends GroupOptions {
  /**
   * When a group consumer commits a record's offset. "after" (default): once the loop body completes, for
   * at-least-once delivery. "before": before delivery, for at-most-once. "manual": when the application calls
   * `commit`.
   */
  readonly commit?: "after" | "before" | "manual" | undefined;
  /**
   * For a sink that keeps its positions in a database, and commits offsets only to show its lag. The commits then
   * carry a mark as their metadata, for which a seek of the group is rejected.
   */
  readonly positionsIn?: "database" | undefined;
  /**
   * With `positionsIn`, returns the stored offsets. After a topic has grown, they tell when other members have
   * finished a key's former partition. Default: the group's committed offsets.
   */
  readonly readPositions?: (() => Promise<readonly (TopicPartition & { readonly offset: number })[]>) | undefined;
}

export type GroupTimeouts = Values<typeof groupBounds>;

/**
 * Validates a member's options, and builds the settings that it sends to the coordinator.
 * @throws {ClusterError} INVALID_CONFIG, INVALID_GROUP_ID, INVALID_TOPIC_EXCEPTION.
 */
export function memberSettings(
  topics: Subscription,
  options: GroupConsumerOptions,
  timeouts: GroupTimeouts,
): MemberSettings {
  const { group, assignor, instanceId, clientId = "varve" } = options;
  if (typeof group !== "string")
    throw new ClusterError("INVALID_CONFIG", "the group option must be the name of a consumer group");
  validateGroupId(group);
  checkChoice("assignor", assignor, ["uniform", "range"]);
  checkChoice("commit", options.commit, ["after", "before", "manual"]);
  checkChoice("positionsIn", options.positionsIn, ["database"]);
  checkChoice("onOutOfRange", options.onOutOfRange, ["throw", "earliest", "latest"]);
  const isPattern = topics instanceof RegExp;
  const topicNames = isPattern ? [] : [...new Set([topics].flat())];
  if (topicNames.some((name) => typeof name !== "string") || (options as ConsumerOptions).partitions !== undefined)
    throw new ClusterError("INVALID_CONFIG", "a group assigns partitions itself; give it topic names or one RegExp");
  if (!isPattern && topicNames.length === 0)
    throw new ClusterError("INVALID_CONFIG", "a group consumer needs at least one topic");
  for (const name of topicNames) validateTopicName(name);
  const { sessionTimeoutMs, disconnectTimeoutMs, processingTimeoutMs, closeTimeoutMs } = timeouts;
  return {
    topicNames,
    // The coordinator matches whole names, but a JavaScript pattern matches anywhere in a name.
    topicPattern: isPattern ? `${topics.ignoreCase ? "(?i)" : ""}.*(?:${topics.source}).*` : undefined,
    assignor,
    instanceId,
    clientId,
    sessionTimeoutMs,
    // The member's own limits expire first, and leave time for its final commit.
    rebalanceTimeoutMs: processingTimeoutMs + closeTimeoutMs + sessionTimeoutMs,
    disconnectTimeoutMs: Math.min(disconnectTimeoutMs, sessionTimeoutMs),
  };
}

/**
 * Checks that an option is one of `choices`, if it is given.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkChoice(name: string, value: string | undefined, choices: readonly string[]): void {
  if (value === undefined || choices.includes(value)) return;
  throw new ClusterError(
    "INVALID_CONFIG",
    `${name} is ${JSON.stringify(value)}; expected one of: ${choices.join(", ")}`,
  );
}
