// docs/reference/limits.md matches the constants in the code. Run with `-u` to regenerate it.

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

test("docs/reference/limits.md matches the constants and settings", async () => {
  const page = execFileSync(process.execPath, [join(import.meta.dirname, "../../scripts/limits-page/main.ts")], {
    encoding: "utf8",
  });
  await expect(page).toMatchFileSnapshot("../../docs/reference/limits.md");
});
