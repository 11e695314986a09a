// Turns a job that is to be added into a record.

import { jobIdBytesMax, queueHeaders } from "@varve/model";
import type { RecordField } from "@varve/record";
import { describeValue } from "../errors/describe-value.ts";
import type { ProducerRecord } from "../producer/producer-record.ts";
import type { JobOptions } from "../queue/job-options.ts";
import { checkNames } from "../schedules/definition.ts";
import { InvalidValueError, Rejection } from "../typed/errors.ts";
import { andThen, encodeValue, type MaybePromise } from "../typed/values.ts";
import { headersOf, type JobKind, type JobKinds } from "./job-kinds.ts";
import type { AddOptions, Deduplication } from "./queue-options.ts";

export interface JobRecord extends ProducerRecord {
  readonly headers: readonly (readonly [string, RecordField])[];
}

/** All jobs are in one partition, whose leader can therefore apply every rule of the queue by itself. */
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
const encoder = new TextEncoder();

/**
 * It stays synchronous unless the schema is not.
 * @param index of the job in a list, for errors.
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
  const jobOptions = jobOptionsOf(options);
  return observed(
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

/** A later job of the same call may throw, and then nothing awaits this record. */
export function observed(record: MaybePromise<JobRecord>): MaybePromise<JobRecord> {
  if (record instanceof Promise) record.catch(() => {});
  return record;
}

/** The jobs of one deduplication id must keep their order, so all take the producer's path for job options. */
function jobOptionsOf(options: AddOptions): JobOptions | undefined {
  const { id: jobId, priority, delayMs, deliverAt, expiresInMs, expiresAt, deduplication } = options;
  if ((jobId ?? priority ?? delayMs ?? deliverAt ?? expiresInMs ?? expiresAt ?? deduplication) === undefined)
    return undefined;
  return { jobId, priority, delayMs, deliverAt, expiresInMs, expiresAt };
}

function ownHeaders(kinds: JobKinds, headers: NonNullable<AddOptions["headers"]>): JobRecord["headers"] {
  if (typeof headers !== "object" || headers === null || Array.isArray(headers))
    throw kinds.invalid(`headers is ${describeValue(headers)}; it must be an object`);
  const reserved = Object.keys(headers).find((name) => name.startsWith("varve."));
  if (reserved !== undefined) throw kinds.invalid(`the header ${reserved} is the queue's own; use the job's options`);
  return Object.entries(headers);
}

function deduplicationHeaders(kinds: JobKinds, given: Deduplication, options: AddOptions): JobRecord["headers"] {
  checkNames("deduplication", given, ["id", "mode"]);
  const { id, mode = "drop" } = given;
  const isId = typeof id === "string" && id !== "" && id.isWellFormed();
  if (!isId || (id.length > jobIdBytesMax / 3 && encoder.encode(id).length > jobIdBytesMax))
    throw kinds.invalid(`deduplication.id is ${describeValue(id)}; it must be a string of 1 to ${jobIdBytesMax} bytes`);
  if (!Object.hasOwn(storedModes, mode))
    throw kinds.invalid(
      `deduplication.mode is ${describeValue(mode)}; it must be ${Object.keys(storedModes).join(", ")}`,
    );
  if (options.id !== undefined) throw kinds.invalid("give a job either id or deduplication");
  if (mode === "debounce" && !(options.delayMs! > 0))
    throw kinds.invalid("debounce needs delayMs, the quiet time after which the last job runs");
  return [
    [queueHeaders.deduplicationId, id],
    [queueHeaders.deduplicationMode, storedModes[mode]],
  ];
}
