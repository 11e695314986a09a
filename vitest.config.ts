// Vitest settings. VARVE_TEST_TIER=fast|system selects a tier; without it, any test file can be run.

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { configDefaults, defineConfig } from "vitest/config";

/** Only ends a test that hangs; generous because the machine may be busy. */
const TEST_MS_MAX = 120_000;

const root = import.meta.dirname;
const allTests = ["packages/**/test/**/*.test.ts", "test/**/*.test.ts"];

/** Tests that take long, or need many processes, third-party clients or tools other than Node. */
const systemTests = ["packages/**/test/system/**/*.test.ts", "test/system/**/*.test.ts"];

const tier = process.env.VARVE_TEST_TIER;
const include = tier === "system" ? systemTests : allTests;
const exclude = [...configDefaults.exclude, ...(tier === "fast" ? systemTests : [])];

/** Node loads the source itself, in about half the time. Vite transforms a test that mocks a module or imports JSX. */
const transformedTests = globSync(include, { cwd: root, exclude }).filter((file) =>
  /\bvi\.(?:mock|doMock)\(|\.tsx";/.test(readFileSync(join(root, file), "utf8")),
);

const common = {
  setupFiles: ["test/runner/compile-cache.ts", "test/runner/poison-slabs.ts"],
  pool: "forks",
  testTimeout: TEST_MS_MAX,
  hookTimeout: TEST_MS_MAX,
  // A forgotten `.only` must not skip the other tests.
  allowOnly: false,
} as const;

export default defineConfig({
  root,
  test: {
    globalSetup: "test/runner/bundle.ts",
    maxWorkers: 2,
    teardownTimeout: TEST_MS_MAX,
    projects: [
      {
        test: {
          ...common,
          name: "node",
          include,
          exclude: [...exclude, ...transformedTests],
          experimental: { viteModuleRunner: false, nodeLoader: false },
        },
      },
      { test: { ...common, name: "vite", include: transformedTests } },
    ],
  },
});
