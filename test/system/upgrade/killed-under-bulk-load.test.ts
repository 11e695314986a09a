// Opens the data that the level 4 release leaves when it is killed during direct commits. The broker
// is alone, so no replica can make up for a lost record.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { varve as currentCli } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";
import { extractRelease, hasRelease, level4ReleaseCommit } from "./release.ts";

/** That release commits directly from 1 MiB per partition. */
const bulkBytes = 1_100_000;
const senders = 4;

/** Every third value is small, so that journal commits come between the direct ones. */
const valueFor = (key: string) => key.padEnd(Number(key) % 3 === 0 ? 100 : bulkBytes, `.${key}`);

test.skipIf(!hasRelease(level4ReleaseCommit))(
  "every record that the level 4 release acked before a kill under bulk load is kept",
  { timeout: 120_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "varve-bulk-upgrade-"));
    const [listener, http] = (await freeAddresses(2)) as [string, string];
    const node = new VersionedNode({ "data-dir": join(directory, "data"), "journal-file-bytes": 8_388_608, listener });
    onTestFinished(async () => {
      await node.stop("SIGKILL");
      rmSync(directory, { recursive: true });
    });
    const release = await extractRelease(directory, level4ReleaseCommit);
    await node.start(release.cli, { "http-listener": http });
    await using varve = await release.connect(listener);
    const config = { durability: "fsync", "max.message.bytes": "2MiB", "segment.bytes": "8MiB" };
    await varve.admin.createTopic({ name: "bulk", partitions: 1, config });

    const keysByOffset: string[] = [];
    let sent = 0;
    let isKilled = false;
    const load = Promise.all(
      Array.from({ length: senders }, async () => {
        while (!isKilled) {
          const key = String(sent++);
          keysByOffset[(await varve.send("bulk", { key, value: valueFor(key) })).offset] = key;
        }
      }),
    );
    const directCommits = async () => {
      const metrics = await (await fetch(`http://${http}/metrics`)).text();
      return Number(/^varve_journal_direct_rounds_total (\d+)/m.exec(metrics)?.[1]);
    };
    await Promise.race([load, expect.poll(directCommits, { timeout: 60_000, interval: 10 }).toBeGreaterThan(5)]);
    isKilled = true;
    await node.stop("SIGKILL");
    await node.start(currentCli);
    // The producer resends what was in flight, which the recovered producer state deduplicates.
    await load;

    await using reader = await connect(listener);
    const records = await Array.fromAsync(reader.consume("bulk", { from: "earliest", until: "end" }));
    const keys = records.map(({ key }) => new TextDecoder().decode(key!));
    expect(keys).toHaveLength(sent);
    expect(keys).toEqual(keysByOffset);
    expect(keys.filter((key, at) => records[at]!.text() !== valueFor(key))).toEqual([]);
  },
);
