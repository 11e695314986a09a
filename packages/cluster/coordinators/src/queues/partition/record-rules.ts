// Reads a record's retry options, deduplication id and place in a flow from its headers.

import type { JobIdHash } from "@varve/api";
import {
  type DeduplicationMode,
  decodeUtf8,
  deduplicationModes,
  type FlowNode,
  flowNodeLengthMax,
  jobIdBytesMax,
  parseFlowNode,
  queueConfigTable,
  queueHeaders,
} from "@varve/model";
import { isOrphanedFlow, type RecordHeader } from "@varve/record";
import type { RetryRules } from "./job-rules.ts";

export interface RecordRules extends RetryRules {
  readonly deduplication?: { readonly key: string; readonly mode: DeduplicationMode } | undefined;
  /** The Unix time by which a debounced job is due, however often it is replaced. */
  readonly dueByMs?: number | undefined;
  readonly flow?: FlowNode | undefined;
  /** The offset of the job's first record, if this record is a redriven dead letter. */
  readonly origin?: number | undefined;
}

export interface RuleContext {
  readonly hash: (id: Uint8Array) => JobIdHash;
  /**
   * Parses the header in which a redriven dead letter names its job's original offset. Undefined unless the dead
   * letter was sent back to the queue and partition that it came from.
   */
  readonly originOf: (text: string) => number | undefined;
}

const retryHeaders = [
  ["attempts", queueConfigTable["share.delivery.count.limit"]],
  ["backoffMs", queueConfigTable["share.retry.backoff.ms"]],
  ["backoffMsMax", queueConfigTable["share.retry.backoff.max.ms"]],
] as const;
const names = [
  "attempts",
  "backoffMs",
  "backoffMsMax",
  "deduplicationId",
  "deduplicationMode",
  "deduplicationWaitMsMax",
  "flow",
  "origin",
] as const;
const nameByHeader = new Map<string, (typeof names)[number]>(names.map((name) => [queueHeaders[name], name]));
const noBytes = new Uint8Array(0);

/**
 * Parses the headers that give a job its retry options, its deduplication id, and its parent and child
 * jobs.
 * @returns the parsed values, an error message if a header is malformed, or undefined if the record has
 *   none of these headers.
 */
export function recordRulesOf(
  headers: readonly RecordHeader[],
  context: RuleContext,
  sentMs: number,
): RecordRules | string | undefined {
  let found: { [Name in (typeof names)[number]]?: Uint8Array } | undefined;
  for (const { key, value } of headers) {
    const name = nameByHeader.get(key);
    if (name === undefined) continue;
    found ??= {};
    found[name] = value ?? noBytes;
  }
  if (found === undefined) return undefined;
  const rules: { -readonly [Field in keyof RecordRules]: RecordRules[Field] } = {};
  for (const [name, { min, max }] of retryHeaders) {
    if (found[name] === undefined) continue;
    const text = textOf(found[name]);
    const value = /^-?\d{1,9}$/.test(text) ? Number(text) : Number.NaN;
    if (!(value >= min && value <= max) || (value === 0 && name === "attempts"))
      return malformed(queueHeaders[name], text, `a whole number from ${name === "attempts" ? 1 : min} to ${max}`);
    rules[name] = value;
  }
  rules.origin = found.origin && context.originOf(textOf(found.origin));
  // Any other copy of a dead letter has left its flow.
  if (found.flow !== undefined && (found.origin === undefined || rules.origin !== undefined)) {
    if (isOrphanedFlow(textOf(found.flow)))
      return "a replay left out children of this parent job; to run its flow, replay all of the flow's records";
    rules.flow = parseFlowNode(textOf(found.flow));
    if (rules.flow === undefined) return malformed(queueHeaders.flow, textOf(found.flow), "a place in a flow");
  }
  const id = found.deduplicationId;
  if (id === undefined) return rules;
  if (id.length === 0 || id.length > jobIdBytesMax)
    return `${queueHeaders.deduplicationId} has ${id.length} bytes, not 1 to ${jobIdBytesMax}`;
  if (rules.flow !== undefined) return `a job of a flow cannot have ${queueHeaders.deduplicationId}`;
  const modeText = found.deduplicationMode === undefined ? "drop" : textOf(found.deduplicationMode);
  const mode = deduplicationModes.find((each) => each === modeText);
  if (mode === undefined) return malformed(queueHeaders.deduplicationMode, modeText, deduplicationModes.join(" or "));
  if (found.deduplicationWaitMsMax !== undefined) {
    const text = textOf(found.deduplicationWaitMsMax);
    if (!/^\d{1,15}$/.test(text)) return malformed(queueHeaders.deduplicationWaitMsMax, text, "a number of ms");
    rules.dueByMs = sentMs + Number(text);
  }
  const { high, middle, low } = context.hash(id);
  rules.deduplication = { key: String.fromCharCode(high >>> 16, high, middle >>> 16, middle, low >>> 16, low), mode };
  return rules;
}

export function malformed(name: string, text: string, expected: string): string {
  return `${name} is ${JSON.stringify(text.slice(0, 40))}, not ${expected}`;
}

function textOf(bytes: Uint8Array): string {
  return decodeUtf8(bytes.subarray(0, flowNodeLengthMax + 1));
}
