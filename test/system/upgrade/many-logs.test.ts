// The last release opens what a broker with many logs has left to its journal, or closed without snapshots.

import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { varve as currentCli } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";
import { extractRelease, hasRelease, lastRelease } from "./release.ts";

const partitions = 400;

test.skipIf(!hasRelease(lastRelease.commit))(
  "a rollback after a kill or a shutdown keeps every record of 400 partitions",
  { timeout: 240_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "varve-many-logs-"));
    const [listener] = (await freeAddresses(1)) as [string];
    const data = join(directory, "data");
    // A smaller journal could fill up, and make the broker write what it has deferred.
    const node = new VersionedNode({
      "data-dir": data,
      "journal-file-bytes": 1_048_576,
      "feature-level-max": lastRelease.featureLevel,
      listener,
    });
    onTestFinished(async () => {
      await node.stop("SIGKILL");
      rmSync(directory, { recursive: true });
    });
    const release = await extractRelease(directory, lastRelease.commit);
    const sent: string[] = [];
    // The first kill meets deferred creations, and the second meets deferred appends to existing segments.
    for (const [run, signal] of (["SIGKILL", "SIGKILL", "SIGTERM"] as const).entries()) {
      await node.start(currentCli);
      await using varve = await connect(listener);
      if (sent.length === 0) await varve.admin.createTopic({ name: "wide", partitions });
      const records = Array.from({ length: partitions }, (_, partition) => ({
        partition,
        value: `<${run}-${partition}>`,
      }));
      await varve.send("wide", records);
      sent.push(...records.map(({ value }) => value));
      await node.stop(signal);
      const stored = globSync("*/*.log", { cwd: data })
        .map((path) => readFileSync(join(data, path), "latin1"))
        .join("");
      const deferredRecords = records.filter(({ value }) => !stored.includes(value)).length;
      if (signal === "SIGTERM") expect(deferredRecords).toBe(0);
      else expect(deferredRecords, `records that only the journal held in run ${run}`).toBeGreaterThan(0);

      await node.start(release.cli);
      const read = await Array.fromAsync(varve.consume("wide", { from: "earliest", until: "end" }));
      expect(read.map((record) => record.text()).sort()).toEqual(sent.toSorted());
      // The next run must find existing segments, and no journal to replay.
      await node.stop(run === 0 ? "SIGTERM" : signal);
    }
  },
);
