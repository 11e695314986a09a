import { type Admin, ClusterError } from "@varve/client";
import { expect, test } from "vitest";
import { riskyChanges } from "../src/commands/cluster/risky-settings.ts";

/** The user sees `names`, and may read the settings of no topic. */
function risksFor(isSuperUser: boolean, names: readonly string[]) {
  const admin = {
    settings: { describe: async () => [{ key: "log.retention.ms", value: "604800000", layers: [] }] },
    security: { whoAmI: async () => ({ isSuperUser, accessControl: "enforce" }) },
    listTopics: async () => names.map((name) => ({ name })),
    describeConfigs: () => Promise.reject(new ClusterError("TOPIC_AUTHORIZATION_FAILED", "denied")),
  } as unknown as Admin;
  return riskyChanges(admin, { set: { "log.retention.ms": "1d" }, unset: [] }, new AbortController().signal);
}

test("topics that ACLs hide, or whose settings they hide, count as inheriting", async () => {
  expect(await risksFor(true, [])).toEqual([]);
  expect(await risksFor(false, [])).toMatchObject([{ to: "86400000", topics: [], mayHaveHiddenTopics: true }]);
  expect(await risksFor(false, ["orders"])).toMatchObject([{ topics: ["orders"] }]);
});
