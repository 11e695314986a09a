// The bounds and times of the declarations. docs/reference/limits.md lists the bounds.

import { catalogEntityLimits } from "@varve/api";

/**
 * The longest name of a virtual host, exchange or queue, or routing key, in UTF-8 bytes. AMQP 0-9-1 can carry no
 * more.
 */
export const nameBytesMax = 255;
/**
 * The largest batch of a queue's topic: the highest `amqp.message.bytes`, plus space for properties and headers. A
 * dead letter needs still more.
 */
export const queueBatchBytesMax = 12_320_768;
/** The largest stored declaration of an exchange, queue or binding, with its arguments and selector. */
export const declarationBytesMax = 16_384;

/** The resources that declared exchanges, queues and bindings take on each node. */
export interface Usage {
  entries: number;
  /** The estimated memory of the declarations. */
  bytes: number;
  /** The number of queues that have a share group. */
  storedQueues: number;
  /**
   * The comparisons that routing a message needs despite the indexes: for headers, selectors, and words after a
   * `#`.
   */
  comparisons: number;
}

export const usagePerUserMax: Readonly<Usage> = {
  entries: 100_000,
  bytes: 100_663_296,
  storedQueues: 10_000,
  comparisons: 50_000,
};
/**
 * The most exchanges, queues and bindings in a cluster. It is below the limit of the key-value table that stores
 * them, so that the nodes' own bookkeeping entries and deletions always fit.
 */
export const clusterEntriesMax = 200_000;
export const clusterBytesMax = 201_326_592;
/** The most patterns and bindings that routing may visit for all of a message's `CC` and `BCC` keys. */
export const copyKeyStepsMax = 500_000;
/**
 * The most header characters that binding selectors may read for one message. A header counts each time that a
 * selector names it.
 */
export const selectorCharactersMax = 8_000_000;

export const policiesPerHostMax: number = catalogEntityLimits.policiesPerHost;
/** The longest regular expression of a policy or a listing, with its repeats written out. */
export const patternSizeMax = 1_024;

/** The most topics and share groups that one node creates at a time. */
export const creationsInFlightMax = 64;

export const operationMsMax = 30_000;
/**
 * The duration of a routing lease: how long after starting a renewal a node may route messages by its cached
 * exchanges, queues and bindings. An unreachable node delays changes to them this long, once.
 */
export const leaseMs = 4_000;
export const leaseRenewalMs = 1_000;
/**
 * How long a node may go without routing a message before it stops renewing its routing lease, which lets it route
 * by its cached declarations.
 */
export const leaseIdleMs = 30_000;
/** The backoff between attempts at background work that no caller waits for. */
export const retryMs = 500;
