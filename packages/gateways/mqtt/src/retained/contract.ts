// Retained messages as a connection sees them.
//
// A publisher stores the retained copy and then writes the record. A subscriber fixes its live
// position, reads the table's version, sends the copies up to that version, and only then takes live
// messages. So it gets each message at least once, a later one only live, and the newest value last.

import type { BusCaller, Published, SubjectFilter } from "@varve/gateway";
import type { ClusterError, Failure, Subject } from "@varve/model";
import type { TopicFilter } from "../codec/index.ts";
import type { Deliverable, Message } from "../mapping/index.ts";

/**
 * Publishes one MQTT connection's messages, retained or not. It is used in place of `PublishChannel`, and has the
 * same rules for order and failures.
 */
export interface MessageChannel {
  /** The number of published messages that have no result yet. */
  readonly pending: number;
  /**
   * Publishes a message as a record in the log. With the RETAIN flag, it is first stored as its topic's retained
   * message; if that fails, no record is written. Records and `published` callbacks keep the order of the calls. A
   * failure that may leave the retained message without its record has `isUnknown` set.
   */
  publish(message: Message, published: Published): void;
  check(topic: Subject, responseTopic?: Subject): ClusterError | undefined;
}

export interface RetainedQuery extends Pick<TopicFilter, "filter"> {
  /** The last topic of an earlier read, after which this one continues. Topics come in ascending order. */
  readonly retainedAfter?: Subject | undefined;
}

export interface RetainedMatch<Filter> {
  readonly filter: Filter;
  readonly deliverable: Deliverable;
  /** The version of the write that stored this retained message in the cluster's key-value store. */
  readonly version: number;
}

export interface Retained {
  /**
   * Opens a connection's channel for publishing.
   * @param hold pauses the connection, as `Connection.hold` does.
   */
  openChannel(caller: BusCaller, hold: () => () => void): MessageChannel;
  /**
   * Delays later publishes that match the filters of a starting subscription, until the returned function is
   * called or a second has passed. It delays none while such waits have taken too much of the node's time.
   */
  subscribing(filters: readonly SubjectFilter[]): () => void;
  /**
   * Publishes a retained message: waits for the produce quota, stores the message as its topic's retained message,
   * and then calls `writeRecord` to append it to the log. Those calls follow the order in which the messages were
   * stored. The caller checks the ACL.
   * @param writeRecord gets a caller without quotas.
   * @returns the failure of either step, if it is final.
   * @throws {ClusterError} any other failure; the signal's reason.
   */
  retain(
    caller: BusCaller,
    message: Message,
    signal: AbortSignal,
    writeRecord: (caller: BusCaller) => Promise<Failure | undefined>,
  ): Promise<Failure | undefined>;
  /**
   * Prefetches the first pages of retained messages for a later call of `matching` with the same query objects, so
   * that a PUBLISH just after SUBACK does not replace them first. Call it before SUBACK.
   * @returns the version of the latest write of retained messages, or 0. A retained message with a higher version
   * is appended to the log after this call.
   * @throws as `matching`
   */
  prepare(caller: BusCaller, queries: readonly RetainedQuery[], signal: AbortSignal): Promise<number>;
  /**
   * Yields the unexpired retained messages that the caller may read, filter by filter. It reads only as fast as
   * the loop runs. Start it after `bus.locate`, and keep the bus reader paused until it ends.
   * @throws {ClusterError} if the catalog is unavailable; the signal's reason.
   */
  matching<Filter extends RetainedQuery>(
    caller: BusCaller,
    filters: readonly Filter[],
    signal: AbortSignal,
  ): AsyncIterable<RetainedMatch<Filter>>;
  /** Shuts the store of retained messages down. Call it once every published message has its result. */
  close(): void;
}
