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
const exclude = [
  ...configDefaults.exclude,
  ...(tier === "fast" ? systemTests : []),
  // These install frameworks and start the original brokers, so soak runs them.
  ...(process.env.VARVE_TEST_PEERS === "1" ? [] : ["**/test/frameworks/**"]),
];

const tests = globSync(include, { cwd: root, exclude });

/** Node loads the source itself, in about half the time. Vite transforms a test that mocks a module or imports JSX. */
const transformedTests = testsMatching(/\bvi\.(?:mock|doMock)\(|\.tsx";/);

/** Changes or inspects the state of its whole process. */
const processWide =
  /\bprocess\.(?!execPath|version|env\.VARVE)|\bvi\.(?:useFakeTimers|stub)|spyOn\((?:console|performance|[A-Z])|\.prototype\b|globalThis|opentelemetry|WeakRef|\bslabs\b|\/in-process\.ts/;

/** All other tests reuse a worker's process, since loading and compiling the source takes a third of their time. */
const isolatedTests = [
  ...globSync([...systemTests, "packages/{base/runtime,tools/*}/test/**/*.test.ts"], { cwd: root, exclude }),
  ...testsMatching(processWide),
].filter((file) => !transformedTests.includes(file) && tests.includes(file));

function testsMatching(pattern: RegExp): string[] {
  return tests.filter((file) => pattern.test(readFileSync(join(root, file), "utf8")));
}

const common = {
  setupFiles: ["test/runner/compile-cache.ts", "test/runner/poison-slabs.ts"],
  pool: "forks",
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
    // Many fast tests wait for real timeouts. In the system tier, servers and seeds already fill CI's two cores.
    maxWorkers: tier === "fast" ? 3 : 2,
    teardownTimeout: TEST_MS_MAX,
    projects: [
      { test: { ...native, name: "isolated", include: [...new Set(isolatedTests)] } },
      {
        test: {
          ...native,
          name: "shared",
          isolate: false,
          include,
          exclude: [...exclude, ...transformedTests, ...isolatedTests],
        },
      },
      { test: { ...common, name: "vite", include: transformedTests } },
    ],
  },
});
