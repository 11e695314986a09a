// `npm start` on the data of an earlier run.

import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runDemo } from "../../support/processes/demo.ts";

test("a second run resumes the group and replays only its own records", { timeout: 300_000 }, async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "varve-start-"));
  await runDemo({ VARVE_DATA_DIR: directory.path });
  expect(await runDemo({ VARVE_DATA_DIR: directory.path })).toContain("records from earlier runs");
});
