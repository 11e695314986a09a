// The SDK splits batches by the rejections of a 0.1.0 broker.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { VersionedNode } from "../../support/processes/versioned-node.ts";
import { extractRelease, hasRelease } from "./release.ts";

test.skipIf(!hasRelease())(
  "only invalid records fail on an old broker with small limits",
  { timeout: 120_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "varve-old-broker-"));
    const node = new VersionedNode({ "data-dir": join(directory, "data"), listener: "127.0.0.1:0" });
    onTestFinished(async () => {
      await node.stop("SIGKILL");
      rmSync(directory, { recursive: true });
    });
    await using varve = await connect(await node.start((await extractRelease(directory)).cli));
    const valid = Array.from({ length: 500 }, () => ({ value: "x".repeat(100) }));
    const records = [...valid, { value: "x", timestamp: 1.8e15 }, { value: new Uint8Array(9e6) }, ...valid];
    for (const name of ["max.message.bytes", "segment.bytes"]) {
      await varve.admin.createTopic({ name, partitions: 1, config: { [name]: "16KiB" } });
      const outcomes = await Promise.all(
        records.map((record) =>
          varve.send(name, record).then(
            ({ offset }) => offset,
            ({ code }) => code,
          ),
        ),
      );
      expect(outcomes.splice(500, 2)).toEqual(["INVALID_TIMESTAMP", expect.stringContaining("TOO_LARGE")]);
      expect(outcomes).toEqual([...Array(1_000).keys()]);
    }
  },
);
