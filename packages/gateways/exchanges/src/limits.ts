// The bounds and times of the declarations. docs/reference/limits.md lists the bounds.

import { catalogEntityLimits } from "@varve/api";

/** Of a virtual host, an exchange, a queue or a routing key, as UTF-8. AMQP 0-9-1 can carry no more. */
export const nameBytesMax = 255;
/** The largest `amqp.message.bytes`, and space for the properties and headers. A dead letter needs still more. */
export const queueBatchBytesMax = 12_320_768;
/** Of one stored declaration, with its arguments and selector. */
export const declarationBytesMax = 16_384;

/** What declarations take on each node. */
export interface Usage {
  entries: number;
  /** An estimate of their memory. */
  bytes: number;
  /** Queues that have a share group. */
  storedQueues: number;
  /** The comparisons that no index saves a message: headers, selectors, and words after a `#`. */
  comparisons: number;
}

export const usagePerUserMax: Readonly<Usage> = {
  entries: 100_000,
  bytes: 100_663_296,
  storedQueues: 10_000,
  comparisons: 50_000,
};
/** Below the table's limits, so that leases, claims and deletions always fit. */
export const clusterEntriesMax = 200_000;
export const clusterBytesMax = 201_326_592;
/** The patterns and bindings that a message's `CC` and `BCC` keys may visit together. */
export const copyKeyStepsMax = 500_000;
/** Of one message's headers, counted each time that the selector of a binding names one. */
export const selectorCharactersMax = 8_000_000;

export const policiesPerHostMax: number = catalogEntityLimits.policiesPerHost;
/** Of a policy's or a listing's regular expression, with its repeats written out. */
export const patternSizeMax = 1_024;

/** The topics and share groups that one node creates at a time. */
export const creationsInFlightMax = 64;

export const operationMsMax = 30_000;
/** How long a node routes by its copy after a renewal began. An unreachable node delays changes this long, once. */
export const leaseMs = 4_000;
export const leaseRenewalMs = 1_000;
/** A node stops renewing a lease that it has not used for this long. */
export const leaseIdleMs = 30_000;
/** Between attempts at work that no caller waits for. */
export const retryMs = 500;
