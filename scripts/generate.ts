// `npm run generate`: rewrites the code that derives from proto/, then the generated pages of the manual.

import { spawnSync } from "node:child_process";
import process from "node:process";

/** These tests compare a page with what the source says, and `--update` makes them write it. */
const pageTests = [
  "packages/cli/test/reference.test.ts",
  "test/integration/limits-page.test.ts",
  "test/integration/chart-files.test.ts",
];

for (const args of [
  ["packages/base/proto/generate.ts"],
  ["node_modules/vitest/vitest.mjs", "run", ...pageTests, "--update"],
]) {
  const { status } = spawnSync(process.execPath, args, { stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}
