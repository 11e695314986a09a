// Sends jobs with their records, and counts the response against the memory budget until it is read.

import { Buffer } from "node:buffer";
import type { ConsumerRecord } from "@varve/client";
import { recordJson } from "@varve/gateway";
import type { FastifyReply } from "fastify";
import type { MemoryBudget } from "../memory-budget.ts";
import { type Schema, text } from "../schemas.ts";

export type ValueFormat = "text" | "json";
export const valueFormat: Schema = text("json embeds values that are JSON objects or arrays.", { enum: ["text", "json"], default: "text" });

/** @param jobs each has a record and at least one other field. */
export function sendJobs(
  reply: FastifyReply,
  memory: MemoryBudget,
  jobs: readonly { readonly record: ConsumerRecord }[],
  values: ValueFormat,
): FastifyReply {
  const lines = jobs.map(
    ({ record, ...fields }) => `${JSON.stringify(fields).slice(0, -1)},"record":${recordJson(record, { embedsJson: values === "json" })}}`,
  );
  const body = Buffer.from(`{"jobs":[${lines.join(",\n")}]}\n`);
  const { signal } = reply.request.caller;
  signal.throwIfAborted();
  const reservation = memory.reserve();
  reservation.grow(body.length);
  signal.addEventListener("abort", () => reservation[Symbol.dispose]());
  return reply.type("application/json; charset=utf-8").send(body);
}
