// Turns a job that is to be added into a record.

import { encodeUtf8, jobDelayMsMax, jobIdBytesMax, queueHeaders } from "@varve/model";
import type { RecordField } from "@varve/record";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import { checkNames } from "../../base/options/option-names.ts";
import type { JobOptions } from "../../base/records/job-options.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import { InvalidValueError, Rejection } from "../../log/typed/errors.ts";
import { encodeValue } from "../../log/typed/values.ts";
import { headersOf, type JobKind, type JobKinds } from "./job-kinds.ts";
import type { AddOptions, Deduplication } from "./queue-options.ts";

export interface JobRecord extends ProducerRecord {
  readonly headers: readonly (readonly [string, RecordField])[];
}

export interface NewJob {
  readonly kind: JobKind;
  readonly options: AddOptions;
}

/** The jobs of one `add`, `addBulk` or `addFlow` call, and their records in the same order. */
export interface NewJobs {
  readonly jobs: readonly NewJob[];
  readonly records: readonly MaybePromise<JobRecord>[];
}

/**
 * The partition to which `queue.add` writes all jobs. With one partition, a single leader can enforce
 * every limit of the queue.
 */
export const jobPartition = 0;

export const flowJobOptionNames = [
  "key",
  "headers",
  "priority",
  "delayMs",
  "deliverAt",
  "expiresInMs",
  "expiresAt",
  "retry",
  "timeoutMs",
] as const;
export const addOptionNames: readonly string[] = [...flowJobOptionNames, "id", "deduplication"];

const storedModes = { drop: "drop", replace: "replace", debounce: "keepLast", keepLast: "keepLast" } as const;

/**
 * Validates a job's data and options, and encodes them as a record. Returns a promise only if the schema
 * is async.
 * @param index the job's place in a list, for error messages.
 * @throws {ClusterError} INVALID_CONFIG; {InvalidValueError}
 */
export function jobRecordOf(
  kinds: JobKinds,
  kind: JobKind,
  data: unknown,
  options: AddOptions,
  index?: number,
): MaybePromise<JobRecord> {
  const { key, retry, timeoutMs, deduplication } = options;
  let headers: JobRecord["headers"] =
    (retry ?? timeoutMs) === undefined ? kind.headers : headersOf(kind.name, kind.options, options);
  if (options.headers !== undefined) headers = headers.concat(ownHeaders(kinds, options.headers));
  if (deduplication !== undefined) headers = headers.concat(deduplicationHeaders(kinds, deduplication, options));
  if (kinds.steps !== undefined) checkFitsSteps(kinds, options);
  if ((options.id ?? null) !== null) checkId(kinds, "id", options.id!);
  const jobOptions = jobOptionsOf(options);
  return markHandled(
    andThen(encodeValue(kind.data, data ?? null), (value) => {
      if (value instanceof Rejection) throw new InvalidValueError(kind.data.name, value, index);
      return {
        key: key instanceof Uint8Array ? new Uint8Array(key) : key,
        value,
        headers,
        partition: jobPartition,
        jobOptions,
      };
    }),
  );
}

/**
 * Keeps a record's promise from becoming an unhandled rejection. If a later job of the same call throws,
 * nothing awaits this record.
 */
export function markHandled(record: MaybePromise<JobRecord>): MaybePromise<JobRecord> {
  if (record instanceof Promise) record.catch(() => {});
  return record;
}

/**
 * Picks the options of `queue.add` that the producer turns into record headers, such as the priority
 * and the delay.
 * @returns undefined if the job has no such options.
 */
function jobOptionsOf(options: AddOptions): JobOptions | undefined {
  const { id: jobId, priority, delayMs, deliverAt, expiresInMs, expiresAt } = options;
  if ((jobId ?? priority ?? delayMs ?? deliverAt ?? expiresInMs ?? expiresAt) === undefined) return undefined;
  return { jobId, priority, delayMs, deliverAt, expiresInMs, expiresAt };
}

/** Rejects the options that could end a job between two of its steps. */
function checkFitsSteps(kinds: JobKinds, { expiresAt, expiresInMs, deduplication }: AddOptions): void {
  if ((expiresAt ?? expiresInMs) !== undefined)
    throw kinds.invalid(
      "a job with steps cannot expire, since it would end half-way; check the time in its first step",
    );
  if ((deduplication?.mode ?? "drop") !== "drop")
    throw kinds.invalid('a job with steps cannot be replaced, since it would end half-way; use the mode "drop"');
}

function ownHeaders(kinds: JobKinds, headers: NonNullable<AddOptions["headers"]>): JobRecord["headers"] {
  if (typeof headers !== "object" || headers === null || Array.isArray(headers))
    throw kinds.invalid(`headers is ${describeValue(headers)}; it must be an object`);
  const reserved = Object.keys(headers).find((name) => name.startsWith("varve."));
  if (reserved !== undefined) throw kinds.invalid(`the header ${reserved} is the queue's own; use the job's options`);
  return Object.entries(headers);
}

function deduplicationHeaders(kinds: JobKinds, given: Deduplication, options: AddOptions): JobRecord["headers"] {
  checkNames("deduplication", given, ["id", "mode", "maxWaitMs"]);
  const { id, mode = "drop", maxWaitMs } = given;
  checkId(kinds, "deduplication.id", id);
  if (!Object.hasOwn(storedModes, mode))
    throw kinds.invalid(
      `deduplication.mode is ${describeValue(mode)}; it must be ${Object.keys(storedModes).join(", ")}`,
    );
  if (options.id !== undefined) throw kinds.invalid("give a job either id or deduplication");
  if (mode === "debounce" && !(options.delayMs! > 0))
    throw kinds.invalid("debounce needs delayMs, the quiet time after which the last job runs");
  const headers = [
    [queueHeaders.deduplicationId, id],
    [queueHeaders.deduplicationMode, storedModes[mode]],
  ] as const;
  if (maxWaitMs === undefined) return headers;
  if (mode !== "debounce") throw kinds.invalid('deduplication.maxWaitMs needs the mode "debounce"');
  if (!(typeof maxWaitMs === "number" && maxWaitMs >= options.delayMs! && maxWaitMs <= jobDelayMsMax))
    throw kinds.invalid(`deduplication.maxWaitMs is ${describeValue(maxWaitMs)}; it must be from delayMs to 366 days`);
  return [...headers, [queueHeaders.deduplicationWaitMsMax, String(Math.ceil(maxWaitMs))]];
}

function checkId(kinds: JobKinds, option: string, id: string): void {
  const isId = typeof id === "string" && id !== "" && id.isWellFormed();
  if (!isId || (id.length > jobIdBytesMax / 3 && encodeUtf8(id).length > jobIdBytesMax))
    throw kinds.invalid(`${option} is ${describeValue(id)}; it must be a string of 1 to ${jobIdBytesMax} bytes`);
}
