// The backup guide's commands, with a directory as the store. test/frameworks runs them on SeaweedFS.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { onTestFinished, test } from "vitest";
import { restoreAfterDisaster, timeoutMs } from "../../support/backup/disaster.ts";

test("a pipeline and jobs continue exactly after a restore from a directory", { timeout: timeoutMs }, async ({
  signal,
}) => {
  const directory = mkdtempSync(join(tmpdir(), "varve-store-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  await restoreAfterDisaster({ location: pathToFileURL(directory).href }, signal);
});
