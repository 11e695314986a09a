// The flags of `varve produce` that make its records jobs of a certain kind.

import { Buffer } from "node:buffer";
import type { JobOptions } from "@varve/client";
import { jobIdBytesMax, parseZonedTime } from "@varve/model";
import { UsageError } from "../../definition/command.ts";
import { InputError, type InputRecord, type InputRecords } from "./input-record.ts";
import type { ProduceFlags } from "./reader.ts";

/**
 * Builds job options from flags such as --delay and --job-id. Undefined if none is given.
 * @throws {UsageError}
 */
export function jobOptionsOf(flags: ProduceFlags): JobOptions | undefined {
  const { delay: delayMs, "job-id": jobId, priority, "expires-in": expiresInMs, "expires-at": expiry } = flags;
  const expiresAt = expiry === undefined ? undefined : (parseZonedTime(expiry) ?? Number.NaN);
  const problems = [
    jobId !== undefined &&
      (jobId === "" || Buffer.byteLength(jobId) > jobIdBytesMax) &&
      `--job-id must have 1 to ${jobIdBytesMax} bytes`,
    Number.isNaN(expiresAt) && `--expires-at is a time with its zone, as in 2030-05-01T12:00Z, not "${expiry}"`,
    expiresAt !== undefined && expiresAt <= Date.now() && `--expires-at ${expiry} has passed`,
    expiresAt !== undefined && expiresInMs !== undefined && "give either --expires-in or --expires-at",
  ].filter((problem) => problem !== false);
  if (problems.length > 0) throw new UsageError(problems);
  const options = { delayMs, jobId, priority, expiresInMs, expiresAt, keepResult: flags["keep-result"] || undefined };
  return Object.values(options).some((value) => value !== undefined) ? options : undefined;
}

/**
 * Ensures that --job-id applies to a single record. That record is held back until the input has ended, so that
 * nothing is sent if there is a second.
 */
export async function* soleRecord(input: InputRecords): InputRecords {
  let sole: InputRecord | undefined;
  for await (const records of input) {
    for (const record of records) {
      const problem =
        'queues would skip all but the first record with this --job-id; give each a "jobId" with -i json-envelope';
      if (sole !== undefined) throw new InputError(record.line, problem);
      // The reader may reuse its buffers.
      sole = structuredClone(record);
    }
  }
  if (sole !== undefined) yield [sole];
}
