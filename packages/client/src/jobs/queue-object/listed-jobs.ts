// Decodes the data of the jobs that a queue object lists.

import { toFailure, workerHeaders } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { nameOf } from "../../log/job-records/job-fields.ts";
import { InvalidRecordError, Rejection } from "../../log/typed/errors.ts";
import { decodeValue } from "../../log/typed/values.ts";
import type { JobKinds } from "./job-kinds.ts";
import type { ListedData } from "./queue-options.ts";

/** The data of a job, as its handler would get it. @throws {InvalidRecordError}; {ClusterError} for an unknown name. */
export async function dataOf(kinds: JobKinds, record: ConsumerRecord): Promise<unknown> {
  const name = nameOf(record);
  if (name === undefined) throw kinds.invalid(`the record has no header ${workerHeaders.name}`);
  const decoded = await decodeValue(kinds.get(name).data, record.value);
  if (decoded instanceof Rejection) throw new InvalidRecordError(record, decoded);
  return decoded.value;
}

/**
 * Decodes the record of each listed job into a `data` field. A job that fails its schema gets a
 * `dataError` instead, so that it does not fail the whole list.
 */
export function withData<Jobs, Listed extends { readonly record: ConsumerRecord }>(
  kinds: JobKinds,
  jobs: readonly Listed[],
): Promise<(Listed & ListedData<Jobs>)[]> {
  const decoding = jobs.map((job) =>
    dataOf(kinds, job.record).then(
      (data) => ({ ...job, data }),
      (error: unknown) => ({ ...job, data: undefined, dataError: toFailure(error).message }),
    ),
  );
  return Promise.all(decoding) as Promise<(Listed & ListedData<Jobs>)[]>;
}
