// The error table, with Kafka's names and codes. `about` tells the user what an error means, then
// what to do. The rows are in error-rows/, by area.

import { clusterErrors } from "./error-rows/cluster.ts";
import { groupErrors } from "./error-rows/group.ts";
import { kafkaAdminErrors } from "./error-rows/kafka-admin.ts";
import { queueErrors } from "./error-rows/queue.ts";
import { securityErrors } from "./error-rows/security.ts";
import { transactionErrors } from "./error-rows/transaction.ts";

export interface ErrorRow {
  readonly code: number;
  /** Whether a request that failed with this error may succeed later, unchanged. */
  readonly retriable: boolean;
  readonly about: string;
}

export const errorTable: typeof clusterErrors &
  typeof groupErrors &
  typeof kafkaAdminErrors &
  typeof securityErrors &
  typeof transactionErrors &
  typeof queueErrors = {
  ...clusterErrors,
  ...groupErrors,
  ...kafkaAdminErrors,
  ...securityErrors,
  ...transactionErrors,
  ...queueErrors,
};
errorTable satisfies Readonly<Record<string, ErrorRow>>;

export type ErrorCode = keyof typeof errorTable;

const nameOf: ReadonlyMap<number, ErrorCode> = new Map(
  Object.entries(errorTable).map(([name, { code }]) => [code, name as ErrorCode]),
);

/** The name of a non-zero Kafka error code; UNKNOWN_SERVER_ERROR if the table lacks it. */
export function errorName(code: number): ErrorCode {
  return nameOf.get(code) ?? "UNKNOWN_SERVER_ERROR";
}
