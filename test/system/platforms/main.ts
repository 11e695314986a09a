// Runs a short pass on other platforms, from the packed tarballs: `node test/system/platforms/main.ts [NAME …]`.
// It needs Debian on x64. The pass `no-binaries` stands for a platform that has no prebuilt native code.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { formatTally } from "../../runner/tally.ts";
import { Project, pack } from "../published/project.ts";
import { type Installation, install, runToEnd, stepsOf } from "./pass.ts";
import { installers, linuxX64 } from "./runtimes.ts";

const allNames = ["no-binaries", ...Object.keys(installers)];
const names = process.argv.length > 2 ? process.argv.slice(2) : allNames;
if (names.some((name) => !allNames.includes(name))) {
  console.error(`usage: node test/system/platforms/main.ts [${allNames.join(" | ")}] …`);
  process.exit(2);
}

const tally = { passed: 0, failed: 0, skipped: 0, skipReasons: [] };
const directory = mkdtempSync(join(tmpdir(), "varve-platforms-"));

/** Reports a failure and continues, so that one run shows every broken step. @returns undefined on a failure. */
async function step<Value>(name: string, act: () => Promise<Value>): Promise<Value | undefined> {
  const startedMs = performance.now();
  try {
    const value = await act();
    console.log(`  ${name} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
    tally.passed += 1;
    return value;
  } catch (error) {
    console.log(`  FAILED: ${name}\n${(error as Error).stack}`);
    tally.failed += 1;
    return undefined;
  }
}

async function runPass(name: string, linux: Installation, tarballs: readonly string[]): Promise<void> {
  const scratch = new Project(join(directory, `${name}-runtime`)).directory;
  const guest = await step(`${name}: install`, async () =>
    install(join(directory, name), await installers[name]!(scratch), tarballs),
  );
  if (guest === undefined) return;
  for (const [title, act] of stepsOf(guest, linux)) await step(`${name}: ${title}`, act);
  await guest.runtime.close?.();
}

async function checkMissingBinaries(linux: Installation, tarballs: readonly string[]): Promise<void> {
  const project = new Project(join(directory, "no-binaries"));
  await project.install("--ignore-scripts", "--omit=optional", ...tarballs);
  await runToEnd(linux, "missing-binaries.mjs", project.directory);
}

try {
  const packed = await pack(new Project(join(directory, "packer")));
  const tarballs = packed.filter((path) => /^varve-(?:\d|client|testing)/.test(basename(path)));
  const linux = await install(join(directory, "linux"), linuxX64, tarballs);
  await step("Linux x64: write a data directory", () => runToEnd(linux, "steps.mjs", "write", "data"));
  for (const name of names) {
    if (name === "no-binaries") await step(name, () => checkMissingBinaries(linux, tarballs));
    else await runPass(name, linux, tarballs);
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
console.log(formatTally(tally));
process.exitCode = tally.failed === 0 ? 0 : 1;
