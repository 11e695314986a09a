// A session as the catalog stores it. This is a stored format: docs/formats/mqtt-sessions.md.

import { type CatalogEntry, type CatalogTable, catalogKeySeparator } from "@varve/api";
import type { BusCursor, RecordPosition, WriteTicket } from "@varve/gateway";
import { ClusterError, decodeJson, encodeJson, hashText, type Subject } from "@varve/model";
import type { Principal } from "@varve/security";
import type { Qos } from "../codec/index.ts";

export const sessionTable: CatalogTable = {
  name: "mqtt.sessions",
  shardBy: "key",
  entriesMax: 250_000,
  bytesMax: 268_435_456,
};

export interface SubscriptionOptions {
  readonly qos: Qos;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  readonly identifier: number | undefined;
}

export interface StoredSubscription extends SubscriptionOptions {
  readonly text: Subject;
  /** Where the subscription starts, listing only the topics in which that is after the session's cursor. */
  readonly start: BusCursor;
  /** Whether some of the subscription's retained messages have yet to be sent. */
  readonly owesRetained: boolean;
  /** The last topic whose retained message has been sent, while more are owed. */
  readonly retainedAfter?: Subject | undefined;
  /** The version of the retained messages at SUBACK. Set only while some are yet to be sent. */
  readonly retainedVersion?: number | undefined;
  /**
   * The log end offsets at SUBACK, set while retained messages are yet to be sent. The session's messages before
   * these offsets are sent first.
   */
  readonly retainedBehind?: BusCursor | undefined;
}

/** A subscription that was removed or weakened before the session had read all its messages. */
export interface FormerSubscription extends SubscriptionOptions {
  readonly text: Subject;
  readonly start: BusCursor;
  /** The position at which the subscription ended. It applies to the records before that. */
  readonly end: BusCursor;
}

/** Identifies one value of a retained message, so that it can be found again for redelivery. */
export interface RetainedSource {
  readonly retained: Subject;
  readonly version: number;
}

/** An unacknowledged message to the client. */
export interface StoredDelivery {
  readonly packetId: number;
  readonly qos: Qos;
  readonly retain: boolean;
  readonly identifiers?: readonly number[] | undefined;
  /** Where to find the message again. Undefined once only PUBREL is left to send. */
  readonly source?: RecordPosition | RetainedSource | undefined;
  /** Whether the message was found while the client was offline, and has never been sent. */
  readonly isQueued?: boolean | undefined;
}

export interface StoredWill {
  readonly delayMs: number;
  /** The will message, as encoded by `encodePublication`. */
  readonly publication: Uint8Array;
  /**
   * The producer id and sequence with which the will is written exactly once. Set before its record is written,
   * and for a retained will after it is stored as a retained message.
   */
  ticket?: WriteTicket | undefined;
}

/** The state of an MQTT session that outlives a connection. */
export interface SessionState {
  readonly subscriptions: readonly StoredSubscription[];
  /** The removed or weakened subscriptions that still apply to the session's backlog, oldest first. */
  readonly formers?: readonly FormerSubscription[] | undefined;
  /**
   * For each shared subscription, its count of lost messages (`SharedSubscriptions.lossMark`) when the session
   * joined. A higher count later means that the session may have missed some.
   */
  readonly lossMarks?: readonly (readonly [text: Subject, mark: number])[] | undefined;
  readonly cursor: BusCursor;
  /** The unacknowledged messages to the client, oldest first. */
  readonly deliveries: readonly StoredDelivery[];
  readonly lastPacketId: number;
  /**
   * The packet identifiers of the client's QoS 2 messages that await PUBREL. One that is paired with a producer id
   * and sequence (`WriteTicket`) may not be in the log yet.
   */
  readonly received: readonly (number | readonly [packetId: number, WriteTicket])[];
}

export interface StoredSession extends SessionState {
  /** The principal of the session's last connection. */
  readonly principal: Principal;
  readonly expiryMs: number;
  /**
   * When the client disconnected, in Unix milliseconds. Undefined while it is connected, even if its node has
   * failed since.
   */
  readonly disconnectedAtMs?: number | undefined;
  readonly will?: StoredWill | undefined;
}

export const emptyState: SessionState = {
  subscriptions: [],
  cursor: [],
  deliveries: [],
  lastPacketId: 0,
  received: [],
};

/**
 * The number of buckets into which session keys are hashed. A write covers one bucket, so few buckets make large
 * batches. The buckets' key prefixes hash to consecutive partitions of the table.
 */
const bucketCount = 4;
const formatVersion = 0;
const headBytes = 5;

/** Returns the key under which a session is stored. It includes the user, since each has client ids of its own. */
export function sessionKey(user: string, clientId: string): string {
  const name = user + catalogKeySeparator + clientId;
  return String.fromCharCode(0x61 + (hashOf(name) % bucketCount)) + catalogKeySeparator + name;
}

/** Hashes text to 16 bits: the upper half of its FNV-1a hash. */
export function hashOf(text: string): number {
  return hashText(text) >>> 16;
}

export function userOfKey(key: string): string {
  return key.slice(2, key.lastIndexOf(catalogKeySeparator));
}

export function clientIdOfKey(key: string): string {
  return key.slice(key.lastIndexOf(catalogKeySeparator) + 1);
}

type SubscriptionRow = readonly [text: Subject, flags: number, identifier: number, start: number, owed?: OwedRetained];
type OwedRetained = {
  readonly after?: Subject | undefined;
  readonly version?: number | undefined;
  readonly behind?: number | undefined;
};
type FormerRow = readonly [text: Subject, flags: number, identifier: number, start: number, end: number];

interface SessionJson extends Omit<StoredSession, "subscriptions" | "formers" | "will"> {
  /**
   * The session's removed or weakened subscriptions that still apply to its backlog. They have their own list of
   * cursors, since a node of 0.3.0 rewrites `starts` and copies this field.
   */
  readonly former?: { readonly rows: readonly FormerRow[]; readonly cursors: readonly BusCursor[] } | undefined;
  readonly subscriptions: readonly SubscriptionRow[];
  readonly starts: readonly BusCursor[];
  readonly willDelayMs: number | undefined;
  readonly willTicket: WriteTicket | undefined;
}

/** Returns a cursor's index in the stored list, and adds it if it is new. Many subscriptions share a cursor. */
function indexIn(cursors: Map<BusCursor, number>, cursor: BusCursor): number {
  if (!cursors.has(cursor)) cursors.set(cursor, cursors.size);
  return cursors.get(cursor)!;
}

function flagsOf({ qos, noLocal, retainAsPublished }: SubscriptionOptions): number {
  return qos | (noLocal ? 4 : 0) | (retainAsPublished ? 8 : 0);
}

function optionsOf(flags: number, identifier: number): SubscriptionOptions {
  const qos = (flags & 3) as Qos;
  return { qos, noLocal: (flags & 4) !== 0, retainAsPublished: (flags & 8) !== 0, identifier: identifier || undefined };
}

export function encodeSession({ subscriptions, formers = [], will, ...rest }: StoredSession): Uint8Array {
  const starts = new Map<BusCursor, number>();
  const rows = subscriptions.map((subscription): SubscriptionRow => {
    const { text, owesRetained, identifier = 0, start, retainedAfter, retainedVersion, retainedBehind } = subscription;
    const row = [text, flagsOf(subscription), identifier, indexIn(starts, start)] as const;
    if (!owesRetained) return row;
    const behind = retainedBehind && indexIn(starts, retainedBehind);
    return [...row, { after: retainedAfter, version: retainedVersion, behind }];
  });
  const cursors = new Map<BusCursor, number>();
  const formerRows = formers.map((former): FormerRow => {
    const { text, identifier = 0, start, end } = former;
    return [text, flagsOf(former), identifier, indexIn(cursors, start), indexIn(cursors, end)];
  });
  const json: SessionJson = {
    ...rest,
    subscriptions: rows,
    starts: [...starts.keys()],
    former: formers.length === 0 ? undefined : { rows: formerRows, cursors: [...cursors.keys()] },
    willDelayMs: will?.delayMs,
    willTicket: will?.ticket,
  };
  const text = encodeJson(json);
  const bytes = new Uint8Array(headBytes + text.length + (will?.publication.length ?? 0));
  bytes[0] = formatVersion;
  for (let at = 1; at < headBytes; at += 1) bytes[at] = text.length >>> (8 * (headBytes - 1 - at));
  bytes.set(text, headBytes);
  if (will !== undefined) bytes.set(will.publication, headBytes + text.length);
  return bytes;
}

/**
 * Decodes a stored session. One whose node has failed counts as disconnected from the time at which that node lost
 * its ownership.
 * @throws {ClusterError} UNSUPPORTED_VERSION
 */
export function decodeSession({ value, releasedAtMs }: CatalogEntry): StoredSession {
  if (value[0] !== formatVersion)
    throw new ClusterError("UNSUPPORTED_VERSION", "a newer release has stored this session; use an upgraded node");
  const end = headBytes + new DataView(value.buffer, value.byteOffset).getUint32(1);
  const json: SessionJson = decodeJson(value.subarray(headBytes, end));
  const { subscriptions, starts, former, willDelayMs, willTicket: ticket, ...rest } = json;
  return {
    ...rest,
    disconnectedAtMs: rest.disconnectedAtMs ?? releasedAtMs,
    will: willDelayMs === undefined ? undefined : { delayMs: willDelayMs, publication: value.subarray(end), ticket },
    subscriptions: subscriptions.map(([text, flags, identifier, start, owed]) => ({
      text,
      ...optionsOf(flags, identifier),
      owesRetained: owed !== undefined,
      retainedAfter: owed?.after,
      retainedVersion: owed?.version,
      retainedBehind: owed?.behind === undefined ? undefined : starts[owed.behind],
      start: starts[start]!,
    })),
    formers: former?.rows.map(([text, flags, identifier, start, end]) => ({
      text,
      ...optionsOf(flags, identifier),
      start: former.cursors[start]!,
      end: former.cursors[end]!,
    })),
  };
}

/**
 * Returns the Unix time that lies `intervalMs` after a session's disconnect. An interval of 0 gives 0, so that it
 * is over whatever other nodes' clocks say.
 */
function timeAfter({ disconnectedAtMs }: StoredSession, intervalMs: number): number {
  return intervalMs === 0 ? 0 : (disconnectedAtMs ?? Number.POSITIVE_INFINITY) + intervalMs;
}

/** When a disconnected session expires, in Unix milliseconds. */
export function expiresAtMs(session: StoredSession): number {
  return timeAfter(session, session.expiryMs);
}

/** When a disconnected session's will is due, in Unix milliseconds. Infinity if it has no will. */
export function willDueAtMs(session: StoredSession): number {
  const { will, expiryMs } = session;
  // Its record may be on its way, whatever this node's clock says.
  if (will?.ticket !== undefined) return 0;
  return will === undefined ? Number.POSITIVE_INFINITY : timeAfter(session, Math.min(will.delayMs, expiryMs));
}

/** Returns a session's subscriptions whose messages are kept for it while the client is offline. */
export function queueingSubscriptions({
  subscriptions,
  formers = [],
}: SessionState): readonly (StoredSubscription | FormerSubscription)[] {
  return [...subscriptions, ...formers].filter(({ qos, text }) => qos > 0 && !text.startsWith("$share/"));
}

export function nextPacketId(last: number, used: { has(packetId: number): boolean }): number {
  let packetId = last;
  do packetId = (packetId % 0xffff) + 1;
  while (used.has(packetId));
  return packetId;
}
