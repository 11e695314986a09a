// Every production file is reachable from an entry point.

import { expect, test } from "vitest";
import { planted, repository } from "./tree.ts";
import { everyFileIsReached } from "./unused-files.ts";

test("every production file is reached from an entry point", () => {
  expect(everyFileIsReached(repository())).toEqual([]);
});

test("files imported only by tests or unused files are reported, but not a worker referenced by path", () => {
  const tree = planted({
    "packages/storage/log/package.json": JSON.stringify({
      exports: { ".": "./src/index.ts", "./package.json": "./package.json" },
    }),
    "packages/storage/log/src/index.ts": 'export * from "./log.ts";',
    "packages/storage/log/src/log.ts": 'new Worker(new URL("./deep/worker.ts", import.meta.url));',
    "packages/storage/log/src/deep/worker.ts": "",
    "packages/storage/log/src/lost.ts": 'import "./lost-too.ts";',
    "packages/storage/log/src/lost-too.ts": 'import "./lost.ts";',
    "packages/storage/log/test/lost.test.ts": 'import "../src/lost.ts";',
  });
  expect(everyFileIsReached(tree).map((line) => line.split(":")[0])).toEqual([
    "packages/storage/log/src/lost-too.ts",
    "packages/storage/log/src/lost.ts",
  ]);
});
