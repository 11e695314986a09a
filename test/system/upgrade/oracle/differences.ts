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
