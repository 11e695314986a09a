// Vitest settings. VARVE_TEST_TIER=fast|slow|system selects a tier, and VARVE_TEST_FILES lists the files of one
// of the runner's batches. Without them, any test file can be run.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { simulationHeapFlags } from "./test/runner/heap-flags.ts";
import { endToEnd, testFiles, tierOf } from "./test/runner/tiers.ts";

/** Only ends a test that hangs; generous because the machine may be busy. */
const TEST_MS_MAX = 120_000;

const root = import.meta.dirname;
const tier = process.env.VARVE_TEST_TIER;
const tests =
  process.env.VARVE_TEST_FILES?.split("\n") ??
  testFiles().filter((file) => tier === undefined || tierOf(file) === tier);

/** Node loads the source itself, in about half the time. Vite transforms a test that mocks a module or imports JSX. */
const transformedTests = testsMatching(/\bvi\.(?:mock|doMock)\(|\.tsx";/);

/** Changes or inspects the state of its whole process. */
const processWide =
  /\bprocess\.(?!ts"|execPath|version|platform|pid|env\.VARVE)|\bvi\.(?:useFakeTimers|stub)|spyOn\((?:console|performance|[A-Z])|globalThis|opentelemetry|WeakRef|clientSockets|\bslabs\b|\/in-process\.ts/;

/** All other tests reuse a worker's process, since loading and compiling the source takes a third of their time. */
const isolatedTests = [
  ...tests.filter((file) => tierOf(file) === "system" && !/^packages\/(storage|controller)\//.test(file)),
  ...tests.filter((file) => file.startsWith("packages/base/runtime/")),
  ...testsMatching(processWide),
  // This project starts first. Vitest would otherwise leave these long but small files to the end.
  ...tests.filter((file) => endToEnd.includes(file)),
].filter((file) => !transformedTests.includes(file));

function testsMatching(pattern: RegExp): string[] {
  return tests.filter((file) => pattern.test(readFileSync(join(root, file), "utf8")));
}

const common = {
  setupFiles: [
    "test/runner/compile-cache.ts",
    "test/runner/poison-slabs.ts",
    "test/runner/observe-file.ts",
    "test/runner/scenario-stacks.ts",
  ],
  pool: "forks",
  // Clients warn of the faults that tests inject, which would bury the short report.
  execArgv: tier === undefined ? [] : ["--disable-warning=VarveWarning", "--disable-warning=ExperimentalWarning"],
  testTimeout: TEST_MS_MAX,
  hookTimeout: TEST_MS_MAX,
  // A forgotten `.only` must not skip the other tests.
  allowOnly: false,
} as const;

const native = { ...common, experimental: { viteModuleRunner: false, nodeLoader: false } };

export default defineConfig({
  root,
  test: {
    globalSetup: "test/runner/bundle.ts",
    // Further programs run beside this one, and fill CI's two cores.
    maxWorkers: 2,
    teardownTimeout: TEST_MS_MAX,
    projects: [
      { test: { ...native, name: "isolated", include: [...new Set(isolatedTests)] } },
      {
        test: {
          ...native,
          name: "shared",
          isolate: false,
          // In the system tier these are long simulations, whose event limits end a hang.
          testTimeout: tier === "system" ? 0 : TEST_MS_MAX,
          execArgv: [...common.execArgv, ...simulationHeapFlags],
          include: tests.filter((file) => !transformedTests.includes(file) && !isolatedTests.includes(file)),
        },
      },
      { test: { ...common, name: "vite", include: transformedTests } },
    ],
  },
});
