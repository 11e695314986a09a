// The state of a pipeline passes between the released SDK and this one in both directions, as in a rolling deploy.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { connect } from "@varve/client";
import * as currentState from "@varve/client/state";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ServerProcess } from "../../support/processes/server-process.ts";
import { extractRelease, hasRelease, lastRelease } from "./release.ts";

describe.skipIf(!hasRelease(lastRelease.commit))(`with ${lastRelease.version}`, { timeout: 120_000 }, () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-released-state-"));
  const server = new ServerProcess();
  const [released, current] = [{}, { ...currentState }];

  beforeAll(async () => {
    const release = await extractRelease(directory, lastRelease.commit);
    Object.assign(released, await import(pathToFileURL(join(directory, "packages/client/src/state/index.ts")).href));
    await server.start();
    released.varve = await release.connect(server.address, { onWarning() {} });
    current.varve = await connect(server.address, { onWarning() {} });
    for (const name of ["clicks", "orders", "prices"])
      await current.varve.admin.createTopic({ name, partitions: 2, config: { "retention.ms": -1 } });
  }, 120_000);

  afterAll(async () => {
    await Promise.all([released.varve?.close(), current.varve?.close()]);
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  test("keyed state goes back and forth, also with a collection", async () => {
    const counts: number[] = [];
    const count = async ({ varve, keyedState }, more = (_) => {}) => {
      await varve.send("clicks", { key: "ada", value: "" });
      await varve.pipeline({ id: "count", topics: "clicks", until: "end", state: keyedState() }, (_, { state }) => {
        state.set("ada", (state.get("ada") ?? 0) + 1);
        counts.push(state.get("ada"));
        more(state);
      });
    };
    for (const sdk of [released, current, released]) await count(sdk);
    await count(current, (state) => state.listOf("ada").push(1));
    expect([...new Set(counts)]).toEqual([1, 2, 3, 4]);
    await expect
      .poll(async () => (await current.varve.admin.groups.describe("count")).pipeline.entries, { timeout: 30_000 })
      .toBe(3);
    await count(released);
    expect(counts.at(-1)).toBe(5);
  });

  test("a request gets its reply from a server of the other SDK", async () => {
    for (const [name, caller, server] of [
      ["old-caller", released, current],
      ["old-server", current, released],
    ]) {
      await current.varve.admin.createTopic({ name, partitions: 1 });
      await server.varve.serve(name, (request) => `re: ${request.text()}`).ready();
      expect((await caller.varve.request(name, { value: "hello" })).text()).toBe("re: hello");
    }
  });

  test("a join with groupBy finds the rows that the other SDK has stored", async () => {
    const joined = new Set<string>();
    const options = { id: "join", stream: "orders", table: "prices", groupBy: () => "tea" };
    for (const [round, { varve, joinTable }] of [released, current, released, current].entries()) {
      const pipeline = joinTable(varve, options, (order, price) => joined.add(`${order.text()}=${price?.text()}`));
      await varve.send("orders", { value: `${round}` });
      await expect.poll(() => joined.size, { timeout: 60_000 }).toBe(round + 1);
      const { partition, offset } = await varve.send("prices", { key: "tea", value: `${round}` });
      const isStored = (one) => one.topic === "prices" && one.partition === partition && one.offset > offset;
      await expect
        .poll(async () => (await varve.admin.groups.offsets("join")).some(isStored), { timeout: 60_000 })
        .toBe(true);
      pipeline.close();
      await pipeline;
    }
    expect([...joined]).toEqual(["0=undefined", "1=0", "2=1", "3=2"]);
  });
});
