// The fields of the produce dialog, and the record that they stand for.

import type { Field, LogRecord } from "@varve/rest-api";
import { bytesOf, isBinary, textOf } from "../text/fields.ts";
import { optionalNumber, pairsOf } from "../text/form-values.ts";
import { parseDuration } from "../text/format.ts";

export const valueForms = ["Text", "Base64", "Tombstone"] as const;

export type Draft = Readonly<
  Record<
    "key" | "keyForm" | "value" | "valueForm" | "headers" | "partition" | "delay" | "jobId" | "priority" | "expiry",
    string
  >
>;

/** A copy would be skipped as a duplicate, as expired or as another queue's, or would pass for a dead letter. */
const uncopiedHeaders = /^varve\.(job\.|queue\.|dlq\.|deliver\.at$|expires\.at$|priority$)/;

const copiedHeaders = (original?: LogRecord) => original?.headers.filter(([name]) => !uncopiedHeaders.test(name)) ?? [];

export function draftOf(original?: LogRecord): Draft {
  const { key = null, value = "", headers = [] } = original ?? {};
  const formOf = (field: Field) => (field !== null && isBinary(field) ? "Base64" : "Text");
  const typed = (field: Field) => {
    if (field === null || typeof field !== "string") return field?.b64 ?? "";
    return isBinary(field) ? btoa(Array.from(bytesOf(field), (byte) => String.fromCharCode(byte)).join("")) : field;
  };
  return {
    key: typed(key),
    keyForm: formOf(key),
    value: typed(value),
    valueForm: value === null ? "Tombstone" : formOf(value),
    headers: copiedHeaders(original).map(lineOf).join("\n"),
    partition: "",
    delay: "",
    jobId: "",
    priority: textOf(headers.findLast(([name]) => name === "varve.priority")?.[1] ?? ""),
    expiry: "",
  };
}

function lineOf([name, value]: LogRecord["headers"][number]): string {
  return `${name}=${textOf(value ?? "")}`.replace(/[\r\n]/g, " ");
}

/** What `POST /records` and `varve produce -i json` take. @throws if a field is malformed. */
export function envelopeOf(draft: Draft, original: LogRecord | undefined, nowMs: number) {
  const field = (text: string, form: string) => (form === "Base64" ? { b64: text.replace(/\s/g, "") } : text);
  // A line cannot hold every header, so one that was not edited keeps its bytes.
  const unedited = copiedHeaders(original);
  const headers = draft.headers.split("\n").flatMap((line): (readonly [string, Field])[] => {
    const at = unedited.findIndex((header) => lineOf(header) === line);
    return at < 0 ? pairsOf(line) : unedited.splice(at, 1);
  });
  const delayMs = draft.delay.trim() === "" ? undefined : parseDuration("the delay", draft.delay);
  const priority = draft.priority.trim();
  if (priority !== "" && !(/^-?\d+$/.test(priority) && Math.abs(Number(priority)) <= 255))
    throw new Error(`the priority must be a whole number from -255 to 255, not ${priority}`);
  if (bytesOf(draft.jobId).length > 255) throw new Error("the job id must have at most 255 bytes");
  if (draft.jobId !== "") headers.push(["varve.job.id", draft.jobId]);
  if (priority !== "") headers.push(["varve.priority", priority]);
  if (draft.expiry.trim() !== "") {
    const expiresInMs = parseDuration("the expiry", draft.expiry);
    if (expiresInMs <= (delayMs ?? 0)) throw new Error("the job would expire before it is due");
    headers.push(["varve.expires.at", String(nowMs + expiresInMs)]);
  }
  return {
    key: draft.key === "" && original?.key !== "" ? undefined : field(draft.key, draft.keyForm),
    value: draft.valueForm === "Tombstone" ? null : field(draft.value, draft.valueForm),
    headers: headers.length === 0 ? undefined : headers,
    partition: optionalNumber(draft.partition),
    delayMs,
  };
}
