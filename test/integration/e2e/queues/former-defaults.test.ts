// The queue rules of 0.2.0, which hold below feature level 5 and under the settings that the upgrade stores.

import { expect, test } from "vitest";
import { scenario } from "./fixture.ts";

test.each([
  ["by default", {}, {}, 0],
  ["below level 5", { "feature.level.max": 4 }, {}, 1],
  ["under group.share.lock.expiry=count", {}, { "group.share.lock.expiry": "count" }, 1],
])("%s, an expired lock of a job with one attempt", (_, config, set, deadLetters) =>
  scenario({ config }, async ({ cluster, varve, work, until, status, read }) => {
    if (Object.keys(set).length > 0) await varve.admin.settings.alter({ set });
    await varve.send("jobs", { value: "charge" });
    const { jobs } = work({ retry: { attempts: 1 }, lockMs: 1_000, deadLetter: "dead" }, () => cluster.pass(2_000));
    await until(() => jobs.length === 1);
    cluster.pause(1, 5_000);
    await until(async () => (await status()).depth === 0);
    expect(await read("dead")).toHaveLength(deadLetters);
  }),
);
