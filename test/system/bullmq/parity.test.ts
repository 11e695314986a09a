// Runs each row of the tables in docs/from-bullmq.md on BullMQ and on Varve.

import { readFileSync } from "node:fs";
import { startCluster } from "@varve/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { isMissing, type Peer, startPeer } from "../../peers/peer-servers.ts";
import { adding } from "./adding.ts";
import { handling } from "./handling.ts";
import { managing } from "./managing.ts";
import { bullmqSide, varveSide } from "./sides.ts";

const rows = Object.entries({ ...adding, ...handling, ...managing }).map(([title, row], at) => ({
  title,
  row,
  name: `queue-${at}`,
}));

test("every row of the page has its programs", () => {
  const page = readFileSync(new URL("../../../docs/from-bullmq.md", import.meta.url), "utf8");
  const cells = Array.from(page.matchAll(/^\| (.+?) \| /gm), ([, cell]) => cell);
  expect(rows.map(({ title }) => title)).toEqual(cells.filter((cell) => cell !== "BullMQ"));
});

describe.skipIf(isMissing("redis-server"))("on BullMQ", () => {
  let redis: Peer;
  beforeAll(async () => {
    redis = await startPeer("redis-server");
    return redis.stop;
  });
  test.for(rows)("$title", async ({ row, name }) => {
    await using resources = new AsyncDisposableStack();
    expect(await row.bullmq(await bullmqSide(redis.port, name, resources))).toEqual(row.outcome);
  });
});

describe("on Varve", async () => {
  const cluster = await startCluster({ brokers: 1 });
  afterAll(() => cluster[Symbol.asyncDispose]());
  const varve = await cluster.connect();
  test.for(rows)("$title", async ({ row, name }) => {
    await using resources = new AsyncDisposableStack();
    expect(await row.varve(varveSide(varve, name, resources))).toEqual(row.outcome);
  });
});
