// The jobs that run-load.ts passes to load-process.ts, and their results.

import type { LoadFigures } from "./measure-load.ts";

/** One of the servers under load. */
export interface ServerEndpoint {
  readonly address: string;
  readonly pid: number;
  /** Where metrics are scraped. */
  readonly httpAddress: string;
}

/** Passed as JSON in the environment variable `loginVariable`, to keep the password out of argv. */
export interface LoadLogin {
  /** PEM text. Without it, the connection is in plaintext. */
  readonly ca?: string;
  readonly username: string;
  readonly password: string;
}

export const loginVariable = "BENCH_LOGIN";

interface Common {
  /** Unless the job says otherwise, the topic gets a replica on each server. */
  readonly servers: readonly ServerEndpoint[];
  readonly warmupSeconds: number;
  readonly seconds: number;
}

export interface ProduceJob extends Common {
  readonly kind: "produce";
  readonly topic: string;
  readonly partitionCount: number;
  readonly config: Readonly<Record<string, string>>;
  readonly batchBytes: number;
  /** Total requests in flight. This and the rate are split by each broker's share of leaders. */
  readonly depth: number;
  readonly perSecond?: number;
  readonly replicationFactor?: number;
  /** The topic already exists, so `config` is ignored. */
  readonly isExisting?: boolean;
  /** Stops the load early after this many bytes. */
  readonly bytesMax?: number;
}

export interface FetchJob extends Common {
  readonly kind: "fetch";
  readonly topic: string;
  readonly partitionCount: number;
  /** Total size of the log, which is written once and read repeatedly. */
  readonly logBytes: number;
  readonly batchBytes: number;
  readonly maxBytes: number;
}

/** Keeps `depth` calls of the SDK's `send` in flight. */
export interface SendJob extends Common {
  readonly kind: "send";
  readonly topic: string;
  readonly config: Readonly<Record<string, string>>;
  readonly valueBytes: number;
  readonly depth: number;
}

export type LoadJob = ProduceJob | FetchJob | SendJob;

export interface LoadResult extends LoadFigures {
  /** The highest p99 event loop delay that any server reported. */
  readonly loopDelayMs?: number;
}
