// The level 6 release opens what a broker with many logs has left to its journal, or closed without snapshots.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { varve as currentCli } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";
import { extractRelease, hasRelease, level6ReleaseCommit } from "./release.ts";

const partitions = 400;

test.skipIf(!hasRelease(level6ReleaseCommit))(
  "a rollback after a kill or a shutdown keeps every record of 400 partitions",
  { timeout: 240_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "varve-many-logs-"));
    const [listener] = (await freeAddresses(1)) as [string];
    const node = new VersionedNode({ "data-dir": join(directory, "data"), "feature-level-max": 6, listener });
    onTestFinished(async () => {
      await node.stop("SIGKILL");
      rmSync(directory, { recursive: true });
    });
    const release = await extractRelease(directory, level6ReleaseCommit);
    const sent: string[] = [];
    for (const signal of ["SIGKILL", "SIGTERM"] as const) {
      await node.start(currentCli);
      await using varve = await connect(listener);
      if (sent.length === 0) await varve.admin.createTopic({ name: "wide", partitions });
      const records = Array.from({ length: partitions }, (_, partition) => ({ partition, value: signal + partition }));
      await varve.send("wide", records);
      sent.push(...records.map(({ value }) => value));
      await node.stop(signal);

      await node.start(release.cli);
      const read = await Array.fromAsync(varve.consume("wide", { from: "earliest", until: "end" }));
      expect(read.map((record) => record.text()).sort()).toEqual(sent.toSorted());
      await node.stop(signal);
    }
  },
);
