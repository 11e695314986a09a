// Converts acknowledgements, and splits them into requests.

import type { Acknowledgement, JobAction, JobReport, OffsetRange, Suspension } from "@varve/api";
import { acknowledgementsMax, deadLetterCauseLengthMax, deadLetterStackLengthMax } from "@varve/model";
import { type contract, jobActions } from "@varve/proto";
import { atLeast, invalidRequest } from "../../admin/values.ts";
import { adminRequestBytesMax } from "../../limits.ts";
import type * as values from "../value-types.gen.ts";

/** An upper bound for the encoded size of an acknowledge request without its acknowledgements. */
const requestHeadBytes = 2_048;
const acknowledgementBytes = 136;

export function checkRange<Range extends OffsetRange>(range: Range): Range {
  const { firstOffset, lastOffset } = range;
  if (lastOffset < firstOffset) throw invalidRequest(`last_offset ${lastOffset} is below first_offset ${firstOffset}`);
  return range;
}

export function toAcknowledgement(message: values.Acknowledgement): Acknowledgement {
  const { id, firstOffset, lastOffset, deliveryCount, leaderEpoch } = checkRange(message);
  return {
    id,
    firstOffset,
    lastOffset,
    action: { ...toAction(message), ...toReport(message) },
    deliveryCount,
    leaderEpoch,
  };
}

const noReport: JobReport = {};

function toReport({ progress, result, log, durationMs }: values.Acknowledgement): JobReport {
  if (result !== undefined && !["json", "bytes", "error"].includes(result.format))
    throw invalidRequest("the format of a result must be one of json, bytes, error");
  if (progress.length === 0 && log === "" && (result ?? durationMs) === undefined) return noReport;
  return {
    ...(progress.length > 0 && { progress }),
    ...(result && { result }),
    ...(log !== "" && { log }),
    ...(durationMs !== undefined && { durationMs }),
  };
}

function toAction({
  action,
  delayMs,
  cause,
  stack,
  isLeaving,
  isUnstarted,
  lockMs,
  mayRelock,
  isInOrder,
  isInterrupted,
  suspension,
}: values.Acknowledgement): JobAction {
  switch (action) {
    case jobActions.JOB_ACTION_ACCEPT:
      return { kind: "accept", ...(isInOrder && { isInOrder }) };
    case jobActions.JOB_ACTION_RELEASE:
      return {
        kind: "release",
        delayMs: delayMs === undefined ? undefined : atLeast(0, delayMs, "delay_ms"),
        ...shortened(cause, stack),
        ...(isInterrupted && { isInterrupted }),
      };
    case jobActions.JOB_ACTION_REJECT:
      return { kind: "reject", ...shortened(cause, stack) };
    case jobActions.JOB_ACTION_RENEW:
      return {
        kind: "renew",
        ...(isLeaving && { isLeaving }),
        ...(lockMs !== undefined && { lockMs }),
        ...(mayRelock && { mayRelock }),
      };
    case jobActions.JOB_ACTION_RETURN:
      return { kind: "return", ...(isUnstarted && { isUnstarted }) };
    case jobActions.JOB_ACTION_POSTPONE:
      return {
        kind: "postpone",
        delayMs: atLeast(0, delayMs ?? 0, "delay_ms"),
        ...(isUnstarted && { isUnstarted }),
        ...(suspension && { suspension: withShortCause(suspension) }),
      };
    default:
      throw invalidRequest(`${action} is not a job action`);
  }
}

const actionNumbers: Readonly<Record<JobAction["kind"], contract.JobAction>> = {
  accept: jobActions.JOB_ACTION_ACCEPT,
  release: jobActions.JOB_ACTION_RELEASE,
  reject: jobActions.JOB_ACTION_REJECT,
  renew: jobActions.JOB_ACTION_RENEW,
  return: jobActions.JOB_ACTION_RETURN,
  postpone: jobActions.JOB_ACTION_POSTPONE,
};

export function fromAcknowledgement({
  id,
  firstOffset,
  lastOffset,
  action,
  deliveryCount,
  leaderEpoch,
}: Acknowledgement): values.AcknowledgementInput {
  const delayMs = action.kind === "release" || action.kind === "postpone" ? action.delayMs : undefined;
  const { cause, stack } = "cause" in action ? shortened(action.cause, action.stack) : noFailure;
  const isLeaving = (action.kind === "renew" && action.isLeaving) || undefined;
  return {
    id,
    firstOffset,
    lastOffset,
    action: actionNumbers[action.kind],
    deliveryCount,
    leaderEpoch,
    delayMs,
    cause,
    stack,
    isLeaving,
    isUnstarted: ((action.kind === "return" || action.kind === "postpone") && action.isUnstarted) || undefined,
    lockMs: action.kind === "renew" ? action.lockMs : undefined,
    mayRelock: (action.kind === "renew" && action.mayRelock) || undefined,
    isInOrder: (action.kind === "accept" && action.isInOrder) || undefined,
    isInterrupted: (action.kind === "release" && action.isInterrupted) || undefined,
    suspension: action.kind === "postpone" && action.suspension ? withShortCause(action.suspension) : undefined,
    progress: action.progress,
    result: action.result,
    log: action.log,
    durationMs: action.durationMs,
  };
}

function withShortCause(suspension: Suspension): Suspension {
  return { ...suspension, cause: shortened(suspension.cause, undefined).cause };
}

const noFailure = { cause: undefined, stack: undefined };

/** Truncates a failed job's cause and stack. Splitting a surrogate pair must not make the message invalid UTF-8. */
function shortened(cause: string, stack: string | undefined): { cause: string; stack: string | undefined } {
  const shorten = (text: string, lengthMax: number) => text.slice(0, lengthMax).replaceAll(/\p{Cs}/gu, "\uFFFD");
  return {
    cause: shorten(cause, deadLetterCauseLengthMax),
    stack: stack ? shorten(stack, deadLetterStackLengthMax) : undefined,
  };
}

/** Splits acknowledgements into requests. A few dozen long stacks are enough to fill one. */
export function* withinRequestLimits(
  acknowledgements: readonly Acknowledgement[],
): Iterable<readonly Acknowledgement[]> {
  let start = 0;
  let bytes = requestHeadBytes;
  for (const [at, { action }] of acknowledgements.entries()) {
    const { cause = "", stack = "" } = "cause" in action ? action : noFailure;
    const characters =
      Math.min(cause.length, deadLetterCauseLengthMax) + Math.min(stack.length, deadLetterStackLengthMax);
    const reported = (action.progress?.length ?? 0) + (action.result?.bytes.length ?? 0);
    const size = acknowledgementBytes + 3 * (characters + (action.log?.length ?? 0)) + reported;
    if (bytes + size > adminRequestBytesMax || at - start === acknowledgementsMax) {
      yield acknowledgements.slice(start, at);
      start = at;
      bytes = requestHeadBytes;
    }
    bytes += size;
  }
  yield acknowledgements.slice(start);
}
