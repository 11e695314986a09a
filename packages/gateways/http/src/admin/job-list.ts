// Sends jobs with their records, and counts the response against the memory budget until it is read.

import { Buffer } from "node:buffer";
import type { ConsumerRecord, PeekedJob } from "@varve/client";
import { recordJson } from "@varve/gateway";
import type { Job as ListedJob, ValueFormat } from "@varve/rest-api";
import type { FastifyReply } from "fastify";
import type { MemoryBudget } from "../memory-budget.ts";
import { onRequestEnd } from "../request-end.ts";

/** A job in an HTTP response. Besides its record, it must have at least one other field. */
interface Job {
  readonly record: ConsumerRecord;
}

/**
 * Responds with a list of jobs, shortened to as many of the first as the caller's share of the HTTP memory budget
 * allows.
 * @param countMin the fewest jobs to send. The call fails instead of sending fewer.
 * @param members JSON members that precede `jobs` in the response.
 * @returns how many it sent.
 * @throws {ClusterError} if it sent none.
 */
export function sendJobs(
  reply: FastifyReply,
  memory: MemoryBudget,
  jobs: readonly Job[],
  values: ValueFormat,
  countMin: number,
  members: object = {},
): number {
  const { signal, holder } = reply.request.caller;
  signal.throwIfAborted();
  const reservation = memory.reserve(holder);
  onRequestEnd(reply.raw, () => reservation[Symbol.dispose]());
  const lines: string[] = [];
  try {
    for (const job of jobs) {
      const line = jobJson(job, values);
      reservation.grow(Buffer.byteLength(line));
      lines.push(line);
    }
  } catch (error) {
    if (lines.length < countMin) throw error;
  }
  const start = JSON.stringify({ ...members, jobs: [] }).slice(0, -2);
  void reply.type("application/json; charset=utf-8").send(Buffer.from(`${start}${lines.join(",\n")}]}\n`));
  return lines.length;
}

export function jobJson({ record, ...fields }: Job, values: ValueFormat): string {
  return `${JSON.stringify(fields).slice(0, -1)},"record":${recordJson(record, { embedsJson: values === "json" })}}`;
}

export function toListedJob(job: PeekedJob): Omit<ListedJob, "record"> & Job {
  const { record, state, deliveryCount, priority = 0 } = job;
  const { dueTimeMs = null, error = null, stack = null, origin = null, id = null, expiresAtMs = null } = job;
  return {
    state,
    deliveryCount,
    dueTimeMs,
    error,
    stack,
    origin,
    id,
    priority,
    expiresAtMs,
    ...(job.name !== undefined && { name: job.name }),
    record,
  };
}
