// A listing of a coordinator's items that takes more than one attempt.

import { ClusterError } from "@varve/model";
import { expect, test, vi } from "vitest";
import { listShards } from "../src/connection/routing/list-shards.ts";

vi.mock("../src/connection/routing/partition-ranges.ts", () => ({ describeTopics() {}, partitionsOf: () => [] }));
vi.mock("../src/connection/routing/leader-calls.ts", () => ({
  async callLeaders(_context, { call }) {
    const attempt = () => call(undefined, [0], new AbortController().signal);
    return (await attempt().catch(attempt)).map(({ value }) => value);
  },
}));

test("a retry goes on after the last page that has arrived", async () => {
  const asked: string[] = [];
  async function page(_connection, _partition, after) {
    if (asked.push(after) === 2) throw new ClusterError("REQUEST_TIMED_OUT", "timed out");
    return after === "" ? { items: ["a", "b"], more: true } : { items: ["c"], more: false };
  }
  expect(await listShards({}, { topic: "t", idOf: (id) => id, page }, undefined)).toEqual(["a", "b", "c"]);
  expect(asked).toEqual(["", "b", "b"]);
});
