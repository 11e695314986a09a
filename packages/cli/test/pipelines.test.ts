// How the commands and the metrics show a pipeline with state, and warn of changes to its topics.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { commitStatuses, runCounter } from "../../../test/support/clients/pipeline-status.ts";
import { server, startServer, varve } from "./in-process.ts";

const cli = (line: string) => varve(...line.split(" "));
const json = async (line: string) => JSON.parse((await cli(`${line} --format json`)).out);

async function createPipeline(address: string): Promise<void> {
  await using client = await connect(address);
  await client.admin.createTopic({ name: "orders", partitions: 2 });
  await client.send("orders", { key: "ada", value: "1" });
  await runCounter(client, "revenue", "orders");
  const status = { streamTimeMs: Date.UTC(2026, 4, 1), lateRecords: 7, entries: 30, size: 2_500 };
  await commitStatuses(client, "revenue", "orders", [status]);
}

beforeAll(() => createPipeline(server.address));

test("group ls and desc show the figures", async () => {
  expect((await cli("group ls")).out).toMatch(/revenue +empty +0 +pipeline +2026-05-01T00:00:00.000Z +7 +30 +2.50 kB/);
  expect((await cli("group desc revenue")).out).toMatch(/\n1( +-){5}\nall +2026-05-01\S+ +7 +30 +2.50 kB/);
  expect(await json("group ls")).toMatchObject([{ pipeline: { lateRecords: 7 } }]);
  expect((await json("group desc revenue")).pipeline.partitions[0]).toMatchObject({ stateBytes: 2_500 });
});

test("adding partitions to an input needs --force, and warns once, also in a dry run", async () => {
  const warning = expect.stringContaining("pipeline revenue keeps state for orders");
  expect((await cli("topic alter orders --partitions 3")).err).toContain("pass --force");
  expect((await json("topic alter orders --partitions 3 --force --dry-run")).warnings).toEqual([warning]);
  const { code, err } = await cli("topic alter orders --partitions 3 --force");
  expect(code).toBe(0);
  expect(err.trim().split("\n")).toEqual([warning]);
});

test("a changelog is marked, and its deletion warns", async () => {
  expect((await cli("topic ls")).out).toMatch(/^revenue\.changelog .* changelog$/m);
  expect((await cli("topic desc revenue.changelog")).out).toContain("the changelog of pipeline revenue");
  const err = expect.stringContaining("deleting it loses the state");
  expect(await cli("topic rm revenue.changelog")).toMatchObject({ code: 7, err });
  expect(await cli("topic rm revenue.changelog --yes")).toMatchObject({ code: 0, err });
});

test("the coordinator exports the figures", async () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-pipeline-"));
  const scraped = await startServer({ "data.dir": directory, "http.listener": "127.0.0.1:0" });
  onTestFinished(async () => {
    await scraped.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  await createPipeline(scraped.address);
  const scrape = async () =>
    (await (await fetch(`http://${scraped.httpAddress}/metrics`)).text()).match(/^varve_pipeline_.*/gm);
  await expect
    .poll(scrape, { timeout: 30_000, interval: 250 })
    .toEqual([
      'varve_pipeline_late_records{group="revenue"} 7',
      'varve_pipeline_misplaced_keys{group="revenue"} 0',
      'varve_pipeline_restore_remaining_offsets{group="revenue"} 0',
      'varve_pipeline_state_bytes{group="revenue"} 2500',
      'varve_pipeline_state_entries{group="revenue"} 30',
      'varve_pipeline_stream_time_seconds{group="revenue"} 1777593600',
    ]);
});
