// The module's options, and their validation.

import type { ClientOptions, QueueWorkOptions, RunOptions, TopicToCreate } from "@varve/client";
import { ClusterError } from "@varve/client";
import type { VarveDatabase } from "./database.ts";

export interface VarveModuleOptions {
  /** The brokers' addresses, as for `createClient`. */
  readonly bootstrap: string | readonly string[];
  /** The options of `createClient`. The client logs through Nest's logger unless they have a `logger`. */
  readonly client?: ClientOptions | undefined;
  /** The topics to create unless they exist, as for `createTopic`. The application's start does not wait for them. */
  readonly topics?: readonly (string | TopicToCreate)[] | undefined;
  /** The application's database, from `postgres` of `@varve/nestjs/postgres`. */
  readonly database?: VarveDatabase | undefined;
  /** Which handlers this instance runs: all (the default), none, or those of the listed queues, groups and sinks. */
  readonly workers?: boolean | readonly string[] | undefined;
  /** Worker options by the name of a queue, a group or a sink. They override those given to a decorator. */
  readonly workerOptions?: Readonly<Record<string, WorkerOverrides>> | undefined;
}

type WorkerOverrides =
  | QueueWorkOptions
  | Omit<RunOptions, "group">
  | { readonly batchSize?: number | undefined; readonly timeoutMs?: number | undefined };

const optionNames = ["bootstrap", "client", "topics", "database", "workers", "workerOptions"];

export const optionsToken: symbol = Symbol("the options of VarveModule");

export function invalid(problem: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", `VarveModule: ${problem}`);
}

/**
 * Validates the module's options.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkOptions(options: VarveModuleOptions): void {
  const { topics = [], database, workers = true, workerOptions = {} } = options;
  for (const name of Object.keys(options))
    if (!optionNames.includes(name))
      throw invalid(`there is no option ${name}; the options are ${optionNames.join(", ")}`);
  if (!Array.isArray(topics) || topics.some((topic) => typeof topic !== "string" && !topic?.name))
    throw invalid("topics must be a list of names, typed topics, or objects such as { name, partitions }");
  if (database !== undefined && typeof database?.startSink !== "function")
    throw invalid("database must come from postgres({ pool }) of @varve/nestjs/postgres");
  // The text "false" from an environment variable would otherwise start every worker.
  if (typeof workers !== "boolean" && !Array.isArray(workers))
    throw invalid("workers must be true, false, or a list of the names of queues, groups and sinks");
  if (typeof workerOptions !== "object" || workerOptions === null)
    throw invalid("workerOptions must be an object, with the names of queues and groups as its keys");
}
