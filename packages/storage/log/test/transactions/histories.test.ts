// Transactions through crashes, truncation, retention, compaction and lost snapshots.

import { test } from "vitest";
import { TransactionHistory } from "./history.ts";

// In seed 293, a power loss brings back one deleted segment but not the next.
const seeds = [...Array.from({ length: 40 }, (_, index) => index + 1), 293];

test.each(seeds)("seed %i: readers see exactly the committed records", (seed) => new TransactionHistory(seed).run());
