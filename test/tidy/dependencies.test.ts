// package.json files match the imports, and versions are pinned in one place.

import { expect, test } from "vitest";
import {
  declaredIsImported,
  importsAreDeclared,
  requiredLibrariesAreUsed,
  rootListsTheCommandsLibraries,
  versionsAreInCatalog,
} from "./dependencies.ts";
import { planted, repository } from "./tree.ts";

const json = (manifest: object) => JSON.stringify(manifest);

test("everything that is imported is declared", () => {
  expect(importsAreDeclared(repository())).toEqual([]);
});

test("an undeclared import is found, in production code also when only tests have the dependency", () => {
  const tree = planted({
    "package.json": json({ devDependencies: { vitest: "catalog:" } }),
    "packages/storage/log/package.json": json({
      dependencies: { "@varve/model": "workspace:*" },
      devDependencies: { "@varve/sim": "workspace:*" },
    }),
    "packages/storage/log/src/a.ts": 'import "@varve/model";\nimport "@varve/sim";\nimport "vitest";',
    "packages/storage/log/src/contract/suite.ts": 'import "vitest";',
    "packages/storage/log/test/a.test.ts":
      'import "@varve/log/contract";\nimport "@varve/sim";\nimport "vitest";\nimport "level";',
  });
  expect(importsAreDeclared(tree)).toEqual([
    'packages/storage/log/src/a.ts:2: imports @varve/sim: add it to "dependencies" of packages/storage/log/package.json',
    'packages/storage/log/src/a.ts:3: imports vitest: add it to "dependencies" of packages/storage/log/package.json',
    'packages/storage/log/test/a.test.ts:4: imports level: add it to "devDependencies" of packages/storage/log/package.json',
  ]);
});

test("everything that is declared is imported", () => {
  expect(declaredIsImported(repository())).toEqual([]);
});

test("an unused or test-only dependency is reported", () => {
  const tree = planted({
    "package.json": json({ devDependencies: { typescript: "catalog:", "fast-check": "catalog:" } }),
    "packages/storage/log/package.json": json({
      dependencies: { level: "catalog:", pino: "catalog:" },
      devDependencies: { yaml: "catalog:" },
    }),
    "packages/storage/log/src/a.ts": "export {};",
    "packages/storage/log/test/a.test.ts": 'import "pino";',
    "test/package.json": json({ dependencies: { kafkajs: "catalog:", yaml: "catalog:" } }),
    "test/a.test.ts": 'import "kafkajs/src/protocol";',
  });
  expect(declaredIsImported(tree)).toEqual([
    "packages/storage/log/package.json: level: no file imports it, so remove it",
    'packages/storage/log/package.json: pino: only tests import it, so move it to "devDependencies"',
    "packages/storage/log/package.json: yaml: no test imports it, so remove it",
    "test/package.json: yaml: no file imports it, so remove it",
    "package.json: fast-check: no file imports it, so remove it",
  ]);
});

test("every version is pinned in the catalog and used", () => {
  expect(versionsAreInCatalog(repository())).toEqual([]);
});

test("a version outside the catalog, a range and an unused entry are reported", () => {
  const tree = planted({
    "package.json": json({ devDependencies: { vitest: "^5.0.0" } }),
    "packages/storage/log/package.json": json({ dependencies: { "@varve/model": "^0.1.0", level: "catalog:" } }),
    "pnpm-workspace.yaml":
      'packages:\n  - packages/*\n\ncatalog:\n  "@grpc/grpc-js": 1.14.7\n  level: ^10.0.0\n\noverrides:\n  x: ^1.0.0\n',
  });
  expect(versionsAreInCatalog(tree)).toEqual([
    'package.json: vitest is "^5.0.0"; write "catalog:"',
    'packages/storage/log/package.json: @varve/model is "^0.1.0"; write "workspace:*"',
    "pnpm-workspace.yaml: @grpc/grpc-js: no package.json uses it, so remove it",
    "pnpm-workspace.yaml: level is ^10.0.0; pin one version",
  ]);
});

test("an alias must be pinned too", () => {
  const tree = planted({
    "package.json": json({ devDependencies: { exact: "catalog:", ranged: "catalog:" } }),
    "pnpm-workspace.yaml": "catalog:\n  exact: npm:level@9.0.0\n  ranged: npm:level@^9.0.0\n",
  });
  expect(versionsAreInCatalog(tree)).toEqual(["pnpm-workspace.yaml: ranged is npm:level@^9.0.0; pin one version"]);
});

test("production code imports every required library", () => {
  expect(requiredLibrariesAreUsed(repository())).toEqual([]);
});

test("test-only and type-only imports of a required library do not count", () => {
  const tree = planted({
    "packages/base/runtime/src/node/store.ts":
      'import { Level } from "level"; import type { Logger } from "pino"; await import("@grpc/grpc-js");',
    "packages/base/proto/src/load.ts": 'import { loadSync } from "@grpc/proto-loader";',
    "packages/base/proto/test/load.test.ts": 'import protobuf from "protobufjs";',
  });
  expect(requiredLibrariesAreUsed(tree)).toEqual([
    "protobufjs: no file under packages/**/src imports it; it is a required library",
    "pino: no file under packages/**/src imports it; it is a required library",
  ]);
});

test("the root lists exactly the libraries that an install from git needs", () => {
  expect(rootListsTheCommandsLibraries(repository())).toEqual([]);
  const tree = planted({
    "pnpm-workspace.yaml": "catalog:\n  level: 10.0.0\n",
    "package.json": json({ dependencies: { level: "9.0.0", pino: "1.0.0" } }),
    "packages/cli/package.json": json({ dependencies: { "@varve/log": "workspace:*" } }),
    "packages/storage/log/package.json": json({ dependencies: { level: "catalog:" } }),
  });
  expect(rootListsTheCommandsLibraries(tree)).toEqual([
    expect.stringContaining('"level": "10.0.0"'),
    expect.stringContaining("pino"),
  ]);
});
