// Encodes a job's rules within its block. Layout: docs/formats/queue-state.md.

import { type ByteWriter, childFailureRules } from "@varve/model";
import type { AwaitedChildren, InheritedWaits, JobRules } from "./job-rules.ts";

const has = {
  attempts: 1,
  backoffMs: 2,
  backoffMsMax: 4,
  deduplicationKey: 8,
  place: 16,
  origin: 32,
  parent: 64,
  children: 128,
} as const satisfies Record<Exclude<keyof JobRules, keyof InheritedWaits>, number>;
const fields = Object.keys(has) as (keyof typeof has)[];
const hasWait = { postponedUntilMs: 1, dueByMs: 2 } as const satisfies Record<keyof InheritedWaits, number>;
const keyCharacters = 6;
/** The bit that flags a child job as failed, in the 16 bits that store its offset relative to its parent. */
const failedBit = 0x8000;

export function writeRules(writer: ByteWriter, offset: number, rules: JobRules | undefined): void {
  if (rules === undefined) return writer.int8(0);
  const { attempts, backoffMs, backoffMsMax, deduplicationKey, place, origin, parent, children } = rules;
  let flags = 0;
  for (const field of fields) if (rules[field] !== undefined) flags |= has[field];
  writer.int8(flags);
  if (attempts !== undefined) writer.int16(attempts);
  if (backoffMs !== undefined) writer.int32(backoffMs);
  if (backoffMsMax !== undefined) writer.int32(backoffMsMax);
  if (deduplicationKey !== undefined)
    for (let at = 0; at < keyCharacters; at += 1) writer.int16(deduplicationKey.charCodeAt(at));
  if (place !== undefined) writer.float64(place);
  if (origin !== undefined) writer.float64(origin);
  if (parent !== undefined) writer.float64(parent);
  if (children === undefined) return;
  writer.int8(childFailureRules.indexOf(children.onFailure));
  writer.int16(children.pending.size);
  for (const child of children.pending)
    writer.int16((child - (origin ?? offset)) | (children.failed?.has(child) ? failedBit : 0));
}

/**
 * Decodes a stored job's retry options, deduplication id and links to its parent and child jobs.
 * @param advance consumes bytes of `view`, and returns where they start.
 * @throws {RangeError} if the bytes are malformed.
 */
export function readRules(view: DataView, advance: (bytes: number) => number, offset: number): JobRules | undefined {
  const flags = view.getUint8(advance(1));
  if (flags === 0) return undefined;
  const uint16 = () => view.getUint16(advance(2));
  const rules: { -readonly [Field in keyof JobRules]: JobRules[Field] } = {};
  if (flags & has.attempts) rules.attempts = view.getInt16(advance(2));
  if (flags & has.backoffMs) rules.backoffMs = view.getInt32(advance(4));
  if (flags & has.backoffMsMax) rules.backoffMsMax = view.getInt32(advance(4));
  if (flags & has.deduplicationKey)
    rules.deduplicationKey = String.fromCharCode(...Array.from({ length: keyCharacters }, uint16));
  if (flags & has.place) rules.place = view.getFloat64(advance(8));
  if (flags & has.origin) rules.origin = view.getFloat64(advance(8));
  if (flags & has.parent) rules.parent = view.getFloat64(advance(8));
  if (!(flags & has.children)) return rules;
  const onFailure = childFailureRules[view.getUint8(advance(1))];
  if (onFailure === undefined) throw new RangeError("a parent has an unknown rule");
  const children: AwaitedChildren = { onFailure, pending: new Set(), failed: undefined };
  for (const stored of Array.from({ length: uint16() }, uint16)) {
    const child = (rules.origin ?? offset) + (stored & ~failedBit);
    children.pending.add(child);
    if (stored & failedBit) children.failed = (children.failed ?? new Set<number>()).add(child);
  }
  return { ...rules, children };
}

export function hasWaits(waits: InheritedWaits | undefined): boolean {
  return (waits?.postponedUntilMs ?? waits?.dueByMs) !== undefined;
}

export function writeWaits(writer: ByteWriter, { postponedUntilMs, dueByMs }: InheritedWaits = {}): void {
  writer.int8(
    (postponedUntilMs === undefined ? 0 : hasWait.postponedUntilMs) | (dueByMs === undefined ? 0 : hasWait.dueByMs),
  );
  if (postponedUntilMs !== undefined) writer.float64(postponedUntilMs);
  if (dueByMs !== undefined) writer.float64(dueByMs);
}

/** Decodes a job's postponement and debounce deadline. `advance` consumes bytes, and returns where they start. */
export function readWaits(view: DataView, advance: (bytes: number) => number): InheritedWaits | undefined {
  const flags = view.getUint8(advance(1));
  if (flags === 0) return undefined;
  const timeIf = (flag: number) => (flags & flag ? view.getFloat64(advance(8)) : undefined);
  return { postponedUntilMs: timeIf(hasWait.postponedUntilMs), dueByMs: timeIf(hasWait.dueByMs) };
}
