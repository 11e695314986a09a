// A table's check of its topic's retention against a broker of 0.5.0, whose metadata does not tell it.

import { ClusterError } from "@varve/model";
import { afterEach, expect, test, vi } from "vitest";
import { TopicAdmin } from "../src/log/admin/topic-admin.ts";
import { checkTableRetention } from "../src/log/tables/check-retention.ts";

const check = () => checkTableRetention({ metadata: { resolveFresh: async () => ({}) } } as never, "prices");
const describeConfigs = () => vi.spyOn(TopicAdmin.prototype, "describeConfigs");
const settings = (policy: string, retentionMs: number, isSet: boolean) =>
  [
    { key: "cleanup.policy", value: policy },
    { key: "retention.ms", value: `${retentionMs}`, isSet },
  ] as never;

afterEach(() => vi.restoreAllMocks());

test.each(["delete", "compact,delete"])("cleanup.policy=%s with an inherited retention is rejected", async (policy) => {
  describeConfigs().mockResolvedValue(settings(policy, 604_800_000, false));
  await expect(check()).rejects.toMatchObject({ code: "INVALID_CONFIG" });
});

test.each([
  ["compact", 604_800_000, false],
  ["delete", 604_800_000, true],
  ["delete", -1, false],
])("cleanup.policy=%s with retention.ms=%d, set: %s, is accepted", async (policy, retentionMs, isSet) => {
  describeConfigs().mockResolvedValue(settings(policy, retentionMs, isSet));
  await expect(check()).resolves.toBeUndefined();
});

test("a user who may not read the settings can open the table", async () => {
  describeConfigs().mockRejectedValue(new ClusterError("TOPIC_AUTHORIZATION_FAILED", "denied"));
  await expect(check()).resolves.toBeUndefined();
});
