// Backups between this release and the last: each one's command works on the other's broker and backups.

import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { startSite, timeout } from "../../support/backup/site.ts";
import { runCommand } from "../../support/processes/command.ts";
import { VersionedNode } from "../../support/processes/versioned-node.ts";
import { extractRelease, hasRelease, lastRelease } from "./release.ts";

test.skipIf(!hasRelease(lastRelease.commit))(
  "both releases write and restore the same chunks",
  { timeout },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "varve-old-backups-"));
    const node = new VersionedNode({ "data-dir": join(directory, "data"), listener: "127.0.0.1:0" });
    onTestFinished(() => node.stop("SIGKILL").then(() => rmSync(directory, { recursive: true })));
    const { cli } = await extractRelease(directory, lastRelease.commit);
    const oldBroker = await node.start(cli);
    const { address: newBroker, varve: target } = await startSite();
    mkdirSync(join(directory, "store"));
    const url = pathToFileURL(join(directory, "store")).href;
    const wordsOf = (line: string) => `backup ${line} --format json`.split(" ");
    const oldCommand = async (address: string, line: string) => {
      const env = { ...process.env, VARVE_BOOTSTRAP: address };
      return JSON.parse((await promisify(execFile)(process.execPath, [cli, ...wordsOf(line)], { env })).stdout);
    };
    const newCommand = async (address: string, line: string) => {
      const { code, out, err } = await runCommand(wordsOf(line), { environment: { VARVE_BOOTSTRAP: address } });
      expect(code, err).toBe(0);
      return JSON.parse(out);
    };
    await using source = await connect(oldBroker);
    await source.admin.createTopic({ name: "orders", partitions: 1, config: { "cleanup.policy": "compact" } });
    const records = Array.from({ length: 160 }, (_, at) => ({ key: `k${at}`, value: randomBytes(100_000) }));
    await source.send("orders", records);

    // Every backup reads a compacted topic whole, and so uploads nothing only if it builds the same chunks.
    const { id } = await oldCommand(oldBroker, `create --to ${url}`);
    expect(await newCommand(oldBroker, `create --to ${url}`)).toMatchObject({ uploadedBytes: 0, warnings: [] });
    await newCommand(newBroker, `restore ${id} --from ${url} --yes`);
    await newCommand(oldBroker, `restore ${id} --from ${url} --topic orders --as copy --yes`);
    await oldCommand(newBroker, `restore ${id} --from ${url} --topic orders --as copy --yes`);
    await newCommand(newBroker, `create --to ${url}`);
    expect(await oldCommand(newBroker, `create --to ${url}`)).toMatchObject({ uploadedBytes: 0, warnings: [] });

    const expected = Buffer.concat(records.map(({ value }) => value));
    for (const [varve, topic] of [
      [target, "orders"],
      [target, "copy"],
      [source, "copy"],
    ] as const) {
      const restored = await Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" }));
      expect(expected.equals(Buffer.concat(restored.map(({ value }) => value!))), topic).toBe(true);
    }
  },
);
