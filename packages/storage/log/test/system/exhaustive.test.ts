// Checks the durability guarantees by crashing short histories at every disk operation. CI runs a fifth of
// the crash plans, and `npm run soak -- crashes` all of them.

import { expect, test } from "vitest";
import { crashSeed } from "../history/crash.ts";
import {
  everyDeath,
  everySecondDeath,
  mappedTruncations,
  recoveryAgain,
  sampleStride,
  shortHistories,
} from "../history/exhaustive.ts";

const inFormat2 = shortHistories.map((history) => ({
  ...history,
  name: `${history.name}, in format 2`,
  raisesFormat: true,
}));

/** With so few descriptors, a store defers its creations and small appends, and recovers idle logs without an fsync. */
const withManyLogs = shortHistories.map((history) => ({
  ...history,
  name: `${history.name}, with many logs`,
  raisesFormat: true,
  store: { ...history.store, writeFilesMax: 2 },
}));

for (const history of [...shortHistories, ...inFormat2, ...withManyLogs]) {
  test(`${history.name}: no crash loses acked data or restores truncated data`, async () => {
    // The default store is created in the same way whatever follows, so one history of each format covers that.
    const skipsCreation = history.store === undefined && history.steps !== shortHistories[0]!.steps;
    const { histories, effects } = await everyDeath(history, 1_000, skipsCreation);
    expect(histories * sampleStride).toBeGreaterThan(effects);
  });

  test(`${history.name}: nor does a second crash at any step of recovery`, async () => {
    const { histories } = await everySecondDeath(history, 50_000, 19, 45);
    expect(histories * sampleStride).toBeGreaterThan(45);
  });

  test(`${history.name}: an interrupted recovery is repeated with the same result`, async () => {
    const { histories } = await recoveryAgain(history, 7_000, 23);
    expect(histories * sampleStride).toBeGreaterThan(20);
  });
}

test("no crash while a copy replaces a mapped segment loses acked data or restores truncated data", async () => {
  const { counts } = await crashSeed({ ...mappedTruncations, seed: 1_000, deaths: [] });
  expect([counts.has("disk.mapped"), counts.has("disk.mapped-bytes-changed")]).toEqual([true, false]);
  const { histories, effects } = await everyDeath(mappedTruncations, 1_000);
  expect(histories * sampleStride).toBeGreaterThan(effects);
});
