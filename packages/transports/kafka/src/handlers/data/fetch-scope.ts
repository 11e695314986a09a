// Decides from a Fetch request's session fields which partitions it reads, and which of them its
// response lists (KIP-227).

import type { ErrorCode } from "@varve/model";
import type { FetchedPartition, FetchedTopic, FetchSession, ReportedOffsets } from "../../fetch-sessions.ts";
import type { RequestContext } from "../../handler.ts";
import type { Fetch } from "../../schemas/index.ts";
import { runInTurns } from "../../steps.ts";
import type { Request } from "../../wire/schema.ts";

/** The session epoch of a full fetch that opens a session. It also closes the session that the request names. */
const openingEpoch = 0;
const sessionlessEpoch = -1;

export interface FetchScope {
  /** Resolves once the fetch session has the request's changes. If it is set, await it before any other call. */
  readonly updated?: Promise<void>;
  topics(): Iterable<FetchedTopic>;
  /**
   * Ends the fetch, once its response is built.
   * @returns its session id, or 0 for none.
   */
  end(): number;
}

/**
 * Opens or resumes a request's fetch session, if it has one.
 * @param mayOpen false if the response will list no partitions.
 * @returns the error code if the session cannot be used.
 */
export function beginFetch(
  request: Request<typeof Fetch>,
  { fetchSessions, user, version, signal, clock }: RequestContext,
  mayOpen: boolean,
): FetchScope | ErrorCode {
  const { sessionId, sessionEpoch, topics } = request;
  const client = { user, usesTopicIds: version >= 13, connectionClosed: signal };
  const isFull = sessionEpoch === openingEpoch || sessionEpoch === sessionlessEpoch;
  let session: FetchSession | ErrorCode | undefined;
  if (isFull) fetchSessions.close(sessionId, user);
  else session = fetchSessions.resume(sessionId, sessionEpoch, client);
  if (sessionEpoch === openingEpoch && mayOpen) {
    const partitionCount = topics.reduce((count, { partitions }) => count + partitions.length, 0);
    session = fetchSessions.open(client, partitionCount);
  }
  if (typeof session === "string") return session;
  if (session === undefined) return { topics: () => topics, end: () => 0 };
  const update = session.update(isFull ? { topics, forgottenTopicsData: [] } : request);
  const updated = runInTurns(clock, update).then(() => fetchSessions.resize(session));
  return { updated, topics: () => session.topics(), end: () => fetchSessions.release(session) };
}

/**
 * Records the offsets of a response.
 * @returns whether the client already has them. Never so in a full fetch.
 */
export function isReported(partition: FetchedPartition, offsets: ReportedOffsets): boolean {
  const { reported } = partition;
  const isSame =
    reported?.highWatermark === offsets.highWatermark &&
    reported.lastStableOffset === offsets.lastStableOffset &&
    reported.logStartOffset === offsets.logStartOffset;
  if (!isSame) partition.reported = offsets;
  return isSame;
}
