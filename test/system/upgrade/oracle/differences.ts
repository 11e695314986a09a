// The intended differences between the last release and the checkout, and the check that there are no others.

import { expect } from "vitest";
import type { Observations } from "./probes/outcome.ts";

export interface Difference {
  /** Words of the changelog, above the last release's section, that tell users of it. */
  readonly changelog: string;
  /** What the checkout does instead, by probe or by `PAGE FILE`. */
  readonly observations: Observations;
}

export const differences: readonly Difference[] = [
  {
    changelog:
      "A purge drops the jobs before an open transaction at once, and waits only for the jobs behind it that are in the given states.",
    observations: {
      "open transaction: purge of delayed jobs": "done; 0 delayed, at once",
      "open transaction: purge": "ClusterError UNSTABLE_OFFSET_COMMIT; 0 delayed, after requestTimeoutMs",
      "open transaction: empty": "ClusterError UNSTABLE_OFFSET_COMMIT; 0 delayed, after requestTimeoutMs",
    },
  },
  {
    changelog:
      "a test cluster's seed repeats its run again, and its nodes no longer look up each other's names in the real DNS",
    observations: { "test cluster": "a seed repeats: true" },
  },
  {
    changelog: "An array with a record that its topic rejects no longer stores the others.",
    observations: {
      "send of an array with a record for a missing partition":
        "DeliveryError UNKNOWN_TOPIC_OR_PARTITION refused; 0 stored, after requestTimeoutMs",
      "send of an array with a record too large": "DeliveryError MESSAGE_TOO_LARGE refused; 0 stored, at once",
      "send of an array with a record with a timestamp in microseconds":
        "DeliveryError INVALID_TIMESTAMP refused; 0 stored, at once",
      "send of an array with a record without a value": "ClusterError INVALID_RECORD; 0 stored, at once",
    },
  },
  {
    changelog: "`queue.addFlow` fails after `requestTimeoutMs` again, instead of two minutes.",
    observations: { "stopped node: queue.addFlow": "DeliveryError REQUEST_TIMED_OUT unknown, after requestTimeoutMs" },
  },
  {
    // These now end like a plain send. Before, each had a new producer that never got to send.
    changelog: "One client's sends to a partition share batches whatever their options.",
    observations: {
      "stopped node: send with acks leader":
        "DeliveryError REQUEST_TIMED_OUT unknown, after the default deliveryTimeoutMs",
      "stopped node: send with compression":
        "DeliveryError REQUEST_TIMED_OUT unknown, after the default deliveryTimeoutMs",
    },
  },
];

/** Fails on a difference that the table lacks, and on an entry that is no difference. */
export function expectDeclaredDifferences(release: Observations, checkout: Observations): void {
  const declared = differences
    .flatMap(({ observations }) => Object.entries(observations))
    .filter(([name]) => name in release);
  expect(checkout, "the checkout differs from the last release").toEqual({
    ...release,
    ...Object.fromEntries(declared),
  });
  for (const [name, text] of declared) expect(release[name], `"${name}" does not differ`).not.toBe(text);
}
