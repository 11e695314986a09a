// Links that fail briefly but often, as under heavy packet loss.

import { expect, test } from "vitest";
import { LinkHistory, linkHistoryMs } from "../src/degraded/link-history.ts";
import { judgeBrokers } from "../src/degraded/verdict.ts";

const failing = (brokerId: number, failingMs = 1_200) => [{ brokerId, failingMs, timeoutMs: 3_000 }];

/** Each pair is one outage of the link from a broker to a peer. */
function historyOf(...outages: [number, number][]) {
  const history = new LinkHistory();
  for (const [from, to] of outages) {
    history.add(from, failing(to), 0);
    history.add(from, [], 0);
  }
  return history;
}

function suspectsOf(history: LinkHistory, nowMs = 0, failingLinks = {}) {
  const brokers = [1, 2, 3].map((id) => ({
    id,
    observations: {
      pendingCommitMs: 0,
      cpuPercent: 1,
      diskBytesPerSecond: 0,
      failingLinks: failingLinks[id] ?? [],
      followers: [],
    },
    silentPeers: [],
    isSilentToController: false,
    linkOutages: history.of(id, nowMs),
    demotedFor: undefined,
  }));
  return judgeBrokers(brokers, 1).suspects;
}

test("a lasting outage counts once, and one that has begun again between two heartbeats twice", () => {
  const history = new LinkHistory();
  for (const failingMs of [1_000, 1_500, 2_000]) history.add(1, failing(2, failingMs), 0);
  expect(history.of(1, 0)).toHaveLength(1);
  history.add(1, failing(2, 1_100), 0);
  expect(history.of(1, 0)).toHaveLength(2);
});

test("a node whose links to both peers keep stalling gets a warning, for a minute", () => {
  const history = historyOf([1, 2], [2, 3], [1, 2]);
  const evidence = expect.stringContaining("between it and nodes 1, 3 have stalled 3 times");
  expect(suspectsOf(history)).toEqual([{ brokerId: 2, cause: "link", evidence, obstacle: "inconclusive" }]);
  expect(suspectsOf(history, linkHistoryMs)).toEqual([]);
  history.forget((id) => id === 2);
  expect(suspectsOf(history)).toEqual([]);
});

test.each([
  ["one outage of a node", historyOf([1, 2], [2, 1], [2, 3], [3, 2])],
  ["outages of one link", historyOf([1, 2], [1, 2], [1, 2])],
  ["outages of all links", historyOf([1, 2], [1, 2], [2, 3], [2, 3], [3, 1], [3, 1])],
])("no node is named for %s", (_, history) => {
  expect(suspectsOf(history)).toEqual([]);
});

test("a single failing link is blamed on the end whose other links have failed too", () => {
  const fromTwoToOne = { 2: failing(1, 6_000) };
  expect(suspectsOf(historyOf(), 0, fromTwoToOne)).toMatchObject([{ brokerId: 1 }]);
  expect(suspectsOf(historyOf([3, 2]), 0, fromTwoToOne)).toMatchObject([{ brokerId: 2 }]);
});
