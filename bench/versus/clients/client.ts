// The interface of a load-generating client process, and its protocol. The process reads a job as
// one line. It prints `started` when the timed part begins, and then the result as a line of JSON.

import { createInterface } from "node:readline";
import type { Subprocess } from "../../../test/peers/subprocess.ts";
import { withTimeout } from "../polling.ts";

/** The same for every client. */
export const workload = {
  valueBytes: 1_024,
  partitions: 6,
  /** For `produce`; the other kinds do not linger. */
  lingerMs: 5,
  pacedPerSecond: 2_000,
  /** Closing a consumer waits for its last fetch. */
  maxWaitMs: 100,
  /** Untimed load at the start of a job, which opens the connections. */
  leadInSeconds: 0.2,
  /** The distinct keys of `DefaultClients`. */
  keys: 10_007,
} as const;

export type NodeClientName = "Varve SDK" | "kafkajs" | "@platformatic/kafka";
export type ClientName = "Java" | NodeClientName;

/**
 * Clients with their default settings and keyed records, each with its own connections. In `ack`, each producer has
 * one record in flight and does not linger. In `paced`, readers time the deliveries in place of the acks.
 */
export interface DefaultClients {
  readonly valueBytes: number;
  readonly partitions: number;
  readonly producers: number;
  readonly readers: number;
  /** Over all producers. */
  readonly pacedPerSecond: number;
}

export interface Job {
  /**
   * - `produce` and `consume` run as fast as possible. `consume` is timed from its first records.
   * - `ack` keeps one record in flight. `e2e` also waits for the record's delivery to a consumer.
   * - `paced` sends at a fixed rate to the partitions in turn, and times acks from when they were due.
   */
  readonly kind: "produce" | "consume" | "ack" | "e2e" | "paced";
  readonly bootstrap: string[];
  /** Connects with TLS, and trusts this CA. Only for the SDK and the Java client. */
  readonly caFile?: string;
  readonly topic: string;
  readonly seconds: number;
  /** Ends the job early. For `consume`, at most the number of records in the topic. */
  readonly recordsMax: number;
  /** For `produce`. */
  readonly batchBytes: number;
  /** Replaces the tuned client. Only for the SDK and the Java client. */
  readonly defaults?: DefaultClients | undefined;
}

export interface JobResult {
  readonly records: number;
  readonly seconds: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
}

export interface Client {
  readonly subprocess: Subprocess;
  /** @param onStart called when the timed part begins. */
  run(job: Job, onStart?: () => void): Promise<JobResult>;
}

/** @param encode turns a job into the line that the process reads. */
export function clientOf(name: ClientName, subprocess: Subprocess, encode: (job: Job) => string): Client {
  const lines = createInterface({ input: subprocess.child.stdout })[Symbol.asyncIterator]();
  async function nextLine({ kind, seconds }: Job): Promise<string> {
    const line = await withTimeout(`the ${kind} job of the ${name} client`, lines.next(), seconds * 1_000);
    if (line.done) throw new Error(`the ${name} client exited with ${await subprocess.exited}`);
    return line.value;
  }
  return {
    subprocess,
    async run(job, onStart) {
      subprocess.child.stdin.write(`${encode(job)}\n`);
      await nextLine(job);
      onStart?.();
      return JSON.parse(await nextLine(job)) as JobResult;
    },
  };
}
