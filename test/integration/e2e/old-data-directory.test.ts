// Opens a data directory written by 0.1.0: see ../../support/fixtures/README.md. Needs no git history.

import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { varve as cli } from "../../support/processes/server-process.ts";
import { VersionedNode } from "../../support/processes/versioned-node.ts";

test("a level 1 directory opens whole, and gets the current format", async () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-upgrade-"));
  cpSync(join(import.meta.dirname, "../../support/fixtures/level-1"), directory, { recursive: true });
  const node = new VersionedNode({ "data-dir": directory, listener: "127.0.0.1:0" });
  onTestFinished(async () => {
    await node.stop("SIGKILL");
    rmSync(directory, { recursive: true, force: true });
  });
  const written = Array.from({ length: 55 }, (_, at) => at + 5).map((at) => [
    at,
    `k${at % 7}`,
    `value ${at}`.padEnd(100, "."),
  ]);

  for (const start of [1, 2]) {
    {
      await using varve = await connect(await node.start(cli));
      const records = varve.consume("orders", { from: "earliest", until: { offset: 60 } });
      expect(await Array.fromAsync(records, (record) => [record.offset, record.keyText(), record.text()])).toEqual(
        written,
      );
      expect(await varve.send("orders", { key: "new", value: "new" })).toMatchObject({ offset: 59 + start });
      await varve.admin.alterConfigs("orders", { set: { "cleanup.policy": "compact" } });
    }
    await node.stop("SIGTERM");
    expect(readFileSync(join(directory, "meta.properties"), "utf8")).toContain("version=2\n");
  }
});
