// A disposed cluster leaves no handles or listeners in its process.

import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const options = ["{}", '{ clock: "virtual" }', '{ disk: "folder" }', "{ ports: true }"];

/** Runs in a separate process, so that any leftover handle or listener is the cluster's. */
function script(given: string): string {
  return `
    import { connect } from "@varve/client";
    import { startCluster } from "@varve/testing";
    const listenersOf = () => process.eventNames().map((name) => [name, process.listenerCount(name)]);
    const before = JSON.stringify(listenersOf());
    {
      await using cluster = await startCluster(${given});
      const inside = await cluster.connect();
      await cluster.run(inside.admin.createTopic({ name: "orders", partitions: 1 }));
      await cluster.run(inside.send("orders", { value: "a" }));
      if (cluster.bootstrap.length > 0) {
        await using outside = await connect(cluster.bootstrap);
        await outside.send("orders", { value: "b" });
      }
      // Neither client nor consumer is closed, and a node is dead.
      inside.consume("orders", { from: "earliest" });
      cluster.kill(1);
    }
    if (JSON.stringify(listenersOf()) !== before) console.log("listeners are left:", before, listenersOf());
    const endedMs = performance.now();
    process.on("exit", () => console.log(performance.now() - endedMs < 10_000 ? "ended" : "was kept up"));
  `;
}

test.each(options)("the process exits after disposing of a cluster started with %s", (given) => {
  // Inside the package, so that workspace imports resolve.
  const directory = join(import.meta.dirname, ".cache", String(options.indexOf(given)));
  mkdirSync(directory, { recursive: true });
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "main.ts"), script(given));
  const { stdout, stderr, status } = spawnSync(process.execPath, [join(directory, "main.ts")], {
    encoding: "utf8",
    timeout: 60_000,
  });
  expect({ stdout, stderr, status }).toEqual({ stdout: "ended\n", stderr: "", status: 0 });
});
