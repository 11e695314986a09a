// The module's options, and their validation.

import { type ClientOptions, ClusterError, type QueueWorkOptions, type RunOptions } from "@varve/client";

export interface VarveModuleOptions {
  /** The brokers' addresses, as for `createClient`. */
  readonly bootstrap: string | readonly string[];
  /** The options of `createClient`. The client logs through Nest's logger unless they have a `logger`. */
  readonly client?: ClientOptions | undefined;
  /** Which handlers this instance runs: all (the default), none, or those of the listed queues and groups. */
  readonly workers?: boolean | readonly string[] | undefined;
  /** Worker options by the name of a queue or a group. They override those given to a decorator. */
  readonly workerOptions?: Readonly<Record<string, QueueWorkOptions | Omit<RunOptions, "group">>> | undefined;
}

export const optionsToken: symbol = Symbol("the options of VarveModule");

export function invalid(problem: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", `VarveModule: ${problem}`);
}

/**
 * Validates the module's options.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkOptions(options: VarveModuleOptions): void {
  const { bootstrap: _bootstrap, client: _client, workers = true, workerOptions = {}, ...unknown } = options;
  for (const name of Object.keys(unknown))
    throw invalid(`there is no option ${name}; the options are bootstrap, client, workers and workerOptions`);
  // The text "false" from an environment variable would otherwise start every worker.
  if (typeof workers !== "boolean" && !Array.isArray(workers))
    throw invalid("workers must be true, false, or a list of the names of queues and groups");
  if (typeof workerOptions !== "object" || workerOptions === null)
    throw invalid("workerOptions must be an object, with the names of queues and groups as its keys");
}
