// The error fields of admin responses.

import type { Outcome } from "@varve/api";
import { type ErrorCode, type Failure, topicNameProblem } from "@varve/model";
import { errorTextLengthMax } from "../../../limits.ts";
import { errorText } from "../../error-text.ts";
import { errorNumber } from "../../values.ts";

export type Failed = Extract<Outcome<never>, { kind: "failed" }>;

export interface ErrorFields {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

/** The longest error message in a response. Messages may quote the request, and so need a limit. */
const messageLengthMax = 1_000;

/** Maps error codes to those that Kafka clients expect when a broker cannot reach the controller. */
const replacements: Readonly<Partial<Record<ErrorCode, ErrorCode>>> = {
  NETWORK_EXCEPTION: "REQUEST_TIMED_OUT",
  BROKER_NOT_AVAILABLE: "NOT_CONTROLLER",
};

export const noError: ErrorFields = { errorCode: 0, errorMessage: null };
export const unknownTopic: Failed = failed("UNKNOWN_TOPIC_OR_PARTITION", "the topic does not exist");

export function failed(code: ErrorCode, message: string): Failed {
  return { kind: "failed", failure: { code, message } };
}

export function denied(failure: Failure): Failed {
  return { kind: "failed", failure };
}

export function ok<T>(value: T): Outcome<T> {
  return { kind: "ok", value };
}

export function missingTopic(name: string): Failed {
  const problem = topicNameProblem(name);
  return problem === undefined ? unknownTopic : failed("INVALID_TOPIC_EXCEPTION", `the topic name ${problem}`);
}

export function errorFields(outcome: Outcome<unknown>): ErrorFields {
  if (outcome.kind === "ok") return noError;
  const { code } = outcome.failure;
  const message = errorText(outcome.failure);
  return { errorCode: errorNumber(replacements[code] ?? code), errorMessage: message.slice(0, messageLengthMax) };
}

/**
 * Returns a function that maps each item's outcome to its error code and message. The messages of one response
 * share `errorTextLengthMax`.
 */
export function itemErrors(): (outcome: Outcome<unknown>) => ErrorFields {
  let textLength = 0;
  return (outcome) => {
    const fields = errorFields(outcome);
    textLength += fields.errorMessage?.length ?? 0;
    return textLength <= errorTextLengthMax ? fields : { errorCode: fields.errorCode, errorMessage: null };
  };
}
