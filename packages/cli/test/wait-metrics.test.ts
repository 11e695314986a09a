// The metrics of the waits that clients report.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { startServer } from "./in-process.ts";

test("a relay's wait is exported with its backlog and without its error, until it ends", async () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-waits-"));
  const server = await startServer({ "data.dir": directory, "http.listener": "127.0.0.1:0" });
  onTestFinished(async () => {
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  await using varve = await connect(server.address);
  const waits = varve.reportWaits({ kind: "relay", name: "shop", topics: ["outbox.shop"] });
  waits.set("send", { error: "ada@example.com", topic: "orders", backlog: 50, sinceMs: Date.now() - 60_000 });
  const scrape = async () =>
    (await (await fetch(`http://${server.httpAddress}/metrics`)).text()).match(/^varve_(client_wait|outbox).*|ada@/gm);
  const patience = { timeout: 30_000, interval: 250 };
  await expect
    .poll(scrape, patience)
    .toEqual([
      expect.stringMatching(/^varve_client_wait_seconds\{kind="relay",name="shop",topic="orders"\} [\d.]+$/),
      'varve_outbox_backlog_rows{name="shop"} 50',
    ]);
  waits.close();
  await expect.poll(scrape, patience).toBeNull();
});
