// pnpm silently leaves an optional package out of the lock file if it cannot fetch it at that moment.
// A clone then installs without that native code, but only on the platform that needs it.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const lockFile = readFileSync(new URL("../../pnpm-lock.yaml", import.meta.url), "utf8");
const families = [...new Set(lockFile.match(/(?<=^ {2}'?)[@\w/-]+(?=linux-x64)/gm))];

test.for(["darwin-arm64", "darwin-x64", "linux-arm64", "win32-x64"])(
  "every native package is locked for %s",
  (platform) => {
    expect(families).toContain("@biomejs/cli-");
    expect(families.filter((family) => !lockFile.includes(family + platform))).toEqual([]);
  },
);
