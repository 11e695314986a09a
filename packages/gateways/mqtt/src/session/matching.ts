// Pure rules for subscriptions and cursors, shared by connected and offline sessions.

import type { BusCursor, RecordPosition } from "@varve/gateway";
import type { Subject } from "@varve/model";
import type { Qos } from "../codec/index.ts";
import type { Message } from "../mapping/index.ts";
import type { SubscriptionOptions } from "../store/stored-session.ts";

export interface DeliveryOptions {
  readonly qos: Qos;
  readonly retain: boolean;
  readonly identifiers: readonly number[] | undefined;
}

/**
 * How far a session's read position must advance, in offsets, to be stored although no record has matched. It is
 * also stored after `staleMs`.
 */
const staleOffsets = 100_000;
const staleMs = 3_600_000;

/**
 * A subscription that matches a message. If it has an `end`, the client has since removed or weakened it, and it
 * applies only to records before that position.
 */
export interface Match extends SubscriptionOptions {
  readonly text: Subject;
  readonly end?: BusCursor | undefined;
}

const noCopies: readonly DeliveryOptions[] = [];

/**
 * Returns the delivery options of each PUBLISH that a client gets for one record. MQTT 5 (section 3.3.4) allows a
 * single one for all overlapping subscriptions, but clients such as Node-RED read only one subscription identifier
 * per message.
 */
export function copiesOf(
  message: Message,
  position: RecordPosition,
  given: readonly Match[],
  clientId: string,
  isPerIdentifier: boolean,
): readonly DeliveryOptions[] {
  const matches = given.some(({ end }) => end !== undefined) ? inForce(message, position, given) : given;
  if (matches.length === 1 || !isPerIdentifier) {
    const options = combine(message, matches, clientId);
    return options === undefined ? noCopies : [options];
  }
  const groups = new Map<number | undefined, Match[]>();
  for (const match of matches) if (!groups.get(match.identifier)?.push(match)) groups.set(match.identifier, [match]);
  return [...groups].flatMap(([identifier, group]) => {
    const options = combine(message, group, clientId);
    return options === undefined
      ? []
      : { ...options, identifiers: identifier === undefined ? undefined : [identifier] };
  });
}

/**
 * Selects, for each filter, the subscription that the client had when the record was written. A removed
 * subscription gets no QoS 0 message, since those are not session state.
 */
function inForce(message: Message, position: RecordPosition, matches: readonly Match[]): readonly Match[] {
  const endOf = ({ end }: Match) =>
    end === undefined ? Number.POSITIVE_INFINITY : offsetIn(end, position.topicId, position.partition);
  const byText = new Map<Subject, Match>();
  for (const match of matches) {
    if (match.end !== undefined && (message.qos === 0 || endOf(match) <= position.offset)) continue;
    const other = byText.get(match.text);
    if (other === undefined || endOf(match) < endOf(other)) byText.set(match.text, match);
  }
  return [...byText.values()];
}

/**
 * Combines the matching subscriptions into the options of one delivery. Undefined if No Local leaves none.
 * @param clientId undefined ignores No Local.
 */
export function combine(
  message: Message,
  matches: readonly SubscriptionOptions[],
  clientId: string | undefined,
): DeliveryOptions | undefined {
  let qos = -1;
  let retain = false;
  let identifiers: number[] | undefined;
  for (const match of matches) {
    if (match.noLocal && clientId !== undefined && message.publisher === clientId) continue;
    if (match.qos > qos) qos = match.qos;
    retain ||= match.retainAsPublished && message.retain;
    if (match.identifier === undefined) continue;
    identifiers ??= [];
    identifiers.push(match.identifier);
  }
  return qos < 0 ? undefined : { qos: Math.min(qos, message.qos) as Qos, retain, identifiers };
}

export function offsetIn(cursor: BusCursor, topicId: RecordPosition["topicId"], partition: number): number {
  for (const topic of cursor) if (topic.topicId === topicId) return topic.offsets[partition] ?? 0;
  return 0;
}

export function isBefore({ topicId, partition, offset }: RecordPosition, cursor: BusCursor): boolean {
  return offset < offsetIn(cursor, topicId, partition);
}

/** Returns the part of `start` for the topics in which it is ahead of `cursor`. */
export function aheadOf(start: BusCursor, cursor: BusCursor): BusCursor {
  return start.filter(({ topicId, offsets }) => offsets.some((offset, at) => offset > offsetIn(cursor, topicId, at)));
}

/** Merges two cursors, taking the higher offset in each partition. */
export function latestOf(one: BusCursor, other: BusCursor): BusCursor {
  const byTopic = new Map(one.map(({ topicId, offsets }) => [topicId, offsets]));
  for (const { topicId, offsets } of other) {
    const known = byTopic.get(topicId) ?? [];
    const length = Math.max(known.length, offsets.length);
    byTopic.set(
      topicId,
      Array.from({ length }, (_, at) => Math.max(known[at] ?? 0, offsets[at] ?? 0)),
    );
  }
  return Array.from(byTopic, ([topicId, offsets]) => ({ topicId, offsets }));
}

/** Returns `cursor` with each offset lowered to that of `other`, which counts as 0 where it has none. */
export function earliestOf(cursor: BusCursor, other: BusCursor): BusCursor {
  return cursor.map(({ topicId, offsets }) => ({
    topicId,
    offsets: offsets.map((offset, at) => Math.min(offset, offsetIn(other, topicId, at))),
  }));
}

/** Returns the cursor moved back as far as needed for all the given records to be read again. */
export function rewoundTo(cursor: BusCursor, positions: readonly RecordPosition[]): BusCursor {
  const rewound = cursor.map(({ topicId, offsets }) => ({ topicId, offsets: [...offsets] }));
  for (const { topicId, partition, offset } of positions) {
    const offsets = rewound.find((topic) => topic.topicId === topicId)?.offsets;
    if (offsets !== undefined && offset < (offsets[partition] ?? 0)) offsets[partition] = offset;
  }
  return rewound;
}

/** Whether the cursor is at or past `end` in every partition for which it has an offset. */
export function hasReached(cursor: BusCursor, end: BusCursor): boolean {
  return cursor.every(({ topicId, offsets }) => offsets.every((offset, at) => offset >= offsetIn(end, topicId, at)));
}

/**
 * Whether a session's cursor has moved enough to be stored. That includes a stored cursor in the older half of a
 * log, since one that falls behind the log's start ends its session.
 * @param ageMs since `stored` was stored.
 */
export function isWorthStoring(stored: BusCursor, cursor: BusCursor, ageMs: number, logStarts: BusCursor): boolean {
  let distance = 0;
  for (const { topicId, offsets } of cursor) {
    for (const [at, offset] of offsets.entries()) {
      const from = offsetIn(stored, topicId, at);
      if (offset > from && offset - from > from - offsetIn(logStarts, topicId, at)) return true;
      distance += Math.max(0, offset - from);
    }
  }
  return distance >= (ageMs >= staleMs ? 1 : staleOffsets);
}
