// A time range is exact against a broker of the last release, and verify finds what that release's replay left out.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { connect } from "@varve/client";
import { runReplay, verifyReplay } from "@varve/replay";
import { expect, onTestFinished, test } from "vitest";
import { timeout } from "../../support/backup/site.ts";
import { VersionedNode } from "../../support/processes/versioned-node.ts";
import { extractRelease, hasRelease, releases } from "./release.ts";

const { commit } = releases.find(({ version }) => version === "0.5.0")!;

test.skipIf(!hasRelease(commit))("a time range on a broker without an index", { timeout }, async () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-released-times-"));
  const node = new VersionedNode({ "data-dir": join(directory, "data"), listener: "127.0.0.1:0" });
  onTestFinished(() => node.stop("SIGKILL").then(() => rmSync(directory, { recursive: true })));
  const release = await extractRelease(directory, commit);
  const address = await node.start(release.cli);
  await using varve = await connect(address);
  await varve.admin.createTopic({ name: "orders", partitions: 3 });
  const startMs = Date.now() - 1_200_000;
  const records = Array.from({ length: 1_200 }, (_, at) => ({
    partition: at % 3,
    value: String(at),
    timestamp: startMs + 1_000 * (at === 30 ? 1_830 : at),
  }));
  await varve.send("orders", records);
  const range = { from: { timestamp: startMs + 600_000 }, until: { timestamp: startMs + 900_000 } };
  const specTo = (topic: string) => ({
    topic: "orders",
    ...range,
    to: { topic },
    stateDirectory: join(directory, "state"),
  });

  expect(await Array.fromAsync(varve.consume("orders", range))).toHaveLength(300);
  expect(await runReplay(varve, specTo("copy"))).toMatchObject({ written: 300 });
  expect(await verifyReplay(varve, specTo("copy"))).toMatchObject({ equal: true });

  const replayUrl = pathToFileURL(join(directory, "packages/replay/src/index.ts")).href;
  const released = (await import(replayUrl)) as { runReplay: typeof runReplay };
  await using releasedClient = await release.connect(address);
  expect(await released.runReplay(releasedClient, specTo("wrong"))).toMatchObject({ written: 200 });
  expect(await verifyReplay(varve, specTo("wrong"))).toMatchObject({ equal: false, missing: 100 });
  await expect(released.runReplay(releasedClient, specTo("copy"))).rejects.toThrow("newer version of Varve");
});
