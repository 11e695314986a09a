// A queue worker reports that a 0.1.0 broker has no queues.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { VersionedNode } from "../../support/processes/versioned-node.ts";
import { extractRelease, hasRelease } from "./release.ts";

test.skipIf(!hasRelease())(
  "work and serve fail on an old broker, and create no topic",
  { timeout: 120_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "varve-old-broker-"));
    const node = new VersionedNode({ "data-dir": join(directory, "data"), listener: "127.0.0.1:0" });
    onTestFinished(async () => {
      await node.stop("SIGKILL");
      rmSync(directory, { recursive: true });
    });
    await using varve = await connect(await node.start((await extractRelease(directory)).cli));
    await varve.admin.createTopic({ name: "jobs" });
    const tooOld = { code: "UNSUPPORTED_VERSION", message: expect.stringContaining("upgrade") };
    await expect(varve.work("jobs", { group: "g" }, () => {})).rejects.toMatchObject(tooOld);
    await expect(varve.serve("jobs", () => "reply")).rejects.toMatchObject(tooOld);
    expect((await varve.admin.listTopics()).map(({ name }) => name)).toEqual(["jobs"]);
  },
);
