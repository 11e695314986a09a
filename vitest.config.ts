// Vitest settings. VARVE_TEST_TIER=fast|system selects a tier; without it, any test file can be run.

import { configDefaults, defineConfig } from "vitest/config";

/** Only ends a test that hangs; generous because the machine may be busy. */
const TEST_MS_MAX = 120_000;

const allTests = ["packages/**/test/**/*.test.ts", "test/**/*.test.ts"];

/** Tests that take long, or need many processes, third-party clients or tools other than Node. */
const systemTests = ["packages/**/test/system/**/*.test.ts", "test/system/**/*.test.ts"];

const tier = process.env.VARVE_TEST_TIER;

export default defineConfig({
  root: import.meta.dirname,
  test: {
    include: tier === "system" ? systemTests : allTests,
    exclude: [...configDefaults.exclude, ...(tier === "fast" ? systemTests : [])],
    globalSetup: "test/runner/bundle.ts",
    setupFiles: "test/runner/poison-slabs.ts",
    pool: "forks",
    maxWorkers: 2,
    testTimeout: TEST_MS_MAX,
    hookTimeout: TEST_MS_MAX,
    teardownTimeout: TEST_MS_MAX,
    // A forgotten `.only` must not skip the other tests.
    allowOnly: false,
  },
});
