// Every production file is reachable from an entry point.

import { expect, test } from "vitest";
import { planted, repository } from "./tree.ts";
import { everyFileIsReached } from "./unused-files.ts";

test("every production file is reached from an entry point", () => {
  expect(everyFileIsReached(repository())).toEqual([]);
});

test("files imported only by tests or unused files are reported, but not a worker referenced by path", () => {
  const tree = planted({
    "packages/log/package.json": JSON.stringify({ exports: { ".": "./src/index.ts", "./package.json": "./package.json" } }),
    "packages/log/src/index.ts": 'export * from "./log.ts";',
    "packages/log/src/log.ts": 'new Worker(new URL("./deep/worker.ts", import.meta.url));',
    "packages/log/src/deep/worker.ts": "",
    "packages/log/src/lost.ts": 'import "./lost-too.ts";',
    "packages/log/src/lost-too.ts": 'import "./lost.ts";',
    "packages/log/test/lost.test.ts": 'import "../src/lost.ts";',
  });
  expect(everyFileIsReached(tree).map((line) => line.split(":")[0])).toEqual(["packages/log/src/lost-too.ts", "packages/log/src/lost.ts"]);
});
