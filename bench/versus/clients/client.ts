// The interface of a load-generating client process, and its line-based protocol.

import { createInterface } from "node:readline";
import type { Subprocess } from "../../../scripts/kafka/subprocess.ts";
import { withTimeout } from "../polling.ts";

export const valueBytes = 1_024;
export const partitions = 6;
export const lingerMs = 5;

export type NodeClientName = "Varve SDK" | "kafkajs" | "@platformatic/kafka";
export type ClientName = "Java" | NodeClientName;

export interface Job {
  /** `latency` sends one record at a time, and waits for both its ack and its delivery. */
  readonly kind: "produce" | "consume" | "latency";
  readonly bootstrap: string[];
  readonly topic: string;
  readonly records: number;
  readonly batchBytes: number;
}

export interface JobResult {
  readonly recordsPerSecond: number;
  readonly meanMs?: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
}

export interface Client {
  readonly subprocess: Subprocess;
  run(job: Job): Promise<JobResult>;
}

/** Returns a function that writes a line to the process and resolves with the line it prints. */
export function lineCaller(name: ClientName, subprocess: Subprocess): (request: string) => Promise<string> {
  const replies = createInterface({ input: subprocess.child.stdout })[Symbol.asyncIterator]();
  return async (request) => {
    subprocess.child.stdin.write(`${request}\n`);
    const reply = await withTimeout(`the ${name} client`, replies.next());
    if (reply.done) throw new Error(`the ${name} client exited with ${await subprocess.exited}`);
    return reply.value;
  };
}
