// The fields of the produce dialog, and the record that they stand for.

import type { Field, LogRecord } from "@varve/rest-api";
import { bytesOf, isBinary, textOf } from "../text/fields.ts";
import { headersOf, optionalNumber } from "../text/form-values.ts";
import { parseDuration } from "../text/format.ts";

export const valueForms = ["Text", "Base64", "Tombstone"] as const;

export type Draft = Readonly<
  Record<
    | "key"
    | "keyForm"
    | "value"
    | "valueForm"
    | "headers"
    | "partition"
    | "delay"
    | "jobId"
    | "priority"
    | "expiry"
    | "keepResult",
    string
  >
>;

/**
 * Matches the headers that are left out when a record is copied. With them, the copy would be skipped as a
 * duplicate, as expired or as another queue's, or would look like a dead letter or a schedule's tick.
 */
const uncopiedHeaders =
  /^varve\.(job\.(?!name$)|flow|dedup\.|queue\.|dlq\.|schedule(\.|$)|deliver\.at$|expires\.at$|priority$)/;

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
    keepResult: "",
  };
}

function lineOf([name, value]: LogRecord["headers"][number]): string {
  return `${name}=${textOf(value ?? "")}`.replace(/[\r\n]/g, " ");
}

/** Gives edited text the line ends of its original, since a text area turns each into a line feed. */
function withLineEnds(edited: string, original: Field | undefined): string {
  if (typeof original !== "string" || edited === original) return edited;
  const lines = [...original.matchAll(/([^\r\n]*)(\r\n?|\n|$)/g)].filter(([, , end]) => end !== "");
  const ends = Map.groupBy(lines, ([, text]) => text);
  return edited.replace(/([^\n]*)(\n|$)/g, (line, text, end) =>
    end === "" ? line : text + ((ends.get(text)?.shift() ?? lines[0])?.[2] ?? end),
  );
}

/** The partition of the original, which a copy keeps unless its topic, key or job id places it elsewhere. */
export function keptPartition(draft: Draft, topic: string, original: LogRecord | undefined): number | undefined {
  const isSame = original?.topic === topic && draft.key === draftOf(original).key && draft.jobId.trim() === "";
  return isSame ? original.partition : undefined;
}

/**
 * Converts the produce form to the JSON that `POST /records` and `varve produce -i json` accept.
 * @throws if a field is malformed.
 */
export function envelopeOf(draft: Draft, topic: string, original: LogRecord | undefined) {
  const field = (text: string, form: string) => (form === "Base64" ? { b64: text.replace(/\s/g, "") } : text);
  // A line cannot hold every header, so one that was not edited keeps its bytes.
  const unedited = copiedHeaders(original);
  const headers = draft.headers.split("\n").flatMap((line): (readonly [string, Field])[] => {
    const at = unedited.findIndex((header) => lineOf(header) === line);
    return at < 0 ? headersOf(line) : unedited.splice(at, 1);
  });
  const durationOf = (name: string, text: string) => (text.trim() === "" ? undefined : parseDuration(name, text));
  return {
    key: draft.key === "" && original?.key !== "" ? undefined : field(draft.key, draft.keyForm),
    value: draft.valueForm === "Tombstone" ? null : field(withLineEnds(draft.value, original?.value), draft.valueForm),
    headers: headers.length === 0 ? undefined : headers,
    partition: optionalNumber(draft.partition) ?? keptPartition(draft, topic, original),
    delayMs: durationOf("the delay", draft.delay),
    expiresInMs: durationOf("the expiry", draft.expiry),
    jobId: draft.jobId.trim() || undefined,
    priority: optionalNumber(draft.priority),
    keepResult: draft.keepResult !== "" || undefined,
  };
}
