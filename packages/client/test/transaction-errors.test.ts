// Which failures make a pipeline repeat its transaction.

import { expect, test } from "vitest";
import { DeliveryError } from "../src/base/errors/errors.ts";
import { isRepeatable } from "../src/log/transaction/errors.ts";

test.for([
  { outcome: "unknown", repeats: true },
  { outcome: "refused", repeats: false },
] as const)("after a batch that is too large and $outcome, a pipeline repeats: $repeats", ({ outcome, repeats }) => {
  const error = new DeliveryError("RECORD_LIST_TOO_LARGE", "too large", { topic: "totals", partition: 0, outcome });
  expect(isRepeatable(error)).toBe(repeats);
});
