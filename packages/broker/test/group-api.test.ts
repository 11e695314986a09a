// A classic join that arrives while its coordinator is loading.

import { ClusterError, offsetsTopicName } from "@varve/model";
import { diskOnly } from "@varve/sim";
import { expect, test } from "vitest";
import { groupApi } from "../src/groups/group-api.ts";

const topic = { config: { "cleanup.policy": ["compact"] }, partitions: new Map([[0, {}]]) };
const image = { topicIds: new Map([[offsetsTopicName, "id"]]), topics: new Map([["id", topic]]) };

test.each([
  [500, "joined"],
  [60_000, "COORDINATOR_LOAD_IN_PROGRESS"],
])("a join during a load of %i ms ends as %s", (loadMs, expected) =>
  diskOnly({ seed: 1, turn: () => new Promise(setImmediate) }).run(async ({ clock }) => {
    const loadedAtMs = clock.monotonicMs() + loadMs;
    const isLoading = () => clock.monotonicMs() < loadedAtMs;
    const shard = () => {
      if (isLoading()) throw new ClusterError("COORDINATOR_LOAD_IN_PROGRESS", "loading");
      return { classic: { join: () => "joined" } };
    };
    const api = groupApi({ clock, metadata: { image } }, { isLoading, shard });
    expect(await api.joinGroup({ groupId: "g" }).catch(({ code }) => code)).toBe(expected);
  }),
);
