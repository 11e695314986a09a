// Packages import only from lower layers.

import { expect, test } from "vitest";
import { importsGoDown, layerOf, manifestsGoDown, packageRules, tableIsSound } from "./layers.ts";
import { planted, repository } from "./tree.ts";

const manifests = Object.fromEntries(
  Object.values(packageRules).map(({ directory }) => [`packages/${directory}/package.json`, "{}"]),
);

function importing(path: string, code: string): readonly string[] {
  return importsGoDown(planted({ ...manifests, [path]: code }));
}

test("the table has only imports that go down", () => {
  expect(tableIsSound(packageRules)).toEqual([]);
});

test("a table with a later or unknown dependency, or with layers out of order, is rejected", () => {
  const rule = (directory: string, ...mayImport: string[]) => ({ directory, job: "planted", mayImport });
  expect(
    tableIsSound({ a: rule("base/a", "b"), b: rule("base/b"), c: rule("cli", "b", "x"), d: rule("base/d") }),
  ).toEqual([
    "a may import b, which is not in an earlier row",
    "c may import x, which is not in an earlier row",
    "d is out of the order of the layers",
  ]);
});

test("the architecture page lists the table's packages from the top", () => {
  const rows = repository()
    .read("docs/architecture.md")
    .matchAll(/^\| (\d+) \| `([a-z./-]+)` \|.*\|\n/gm);
  const listed = [...rows].map(([, layer, directory]) => `${layer} ${directory}`);
  const expected = Object.values(packageRules).map((rule) => `${layerOf(rule)} ${rule.directory}`);
  expect(listed.slice(0, expected.length)).toEqual(expected.reverse());
});

test("every import of the repository keeps to the table", () => {
  expect(importsGoDown(repository())).toEqual([]);
});

test("every package.json of the repository keeps to the table", () => {
  expect(manifestsGoDown(repository())).toEqual([]);
});

test("an upward import is reported with the allowed imports and a fix", () => {
  expect(importing("packages/storage/log/src/log.ts", '\nimport type { Broker } from "@varve/broker";')).toEqual([
    "packages/storage/log/src/log.ts:2: log (layer 1) may import model, runtime, record, not broker (layer 3, handles requests; turns metadata changes into partitions and groups): imports go down only. Inject the dependency from a higher layer, or move the code.",
  ]);
});

test("upward, lazy and unlisted downward imports are rejected", () => {
  expect(importing("packages/cluster/partition/src/a.ts", 'import { c } from "@varve/controller";')).toHaveLength(1);
  expect(importing("packages/cluster/partition/src/a.ts", 'await import("@varve/transport-grpc");')).toHaveLength(1);
  expect(importing("packages/base/record/src/a.ts", 'export * from "@varve/raft";')).toHaveLength(1);
  expect(importing("packages/cli/src/a.ts", 'import { s } from "@varve/sim";')).toHaveLength(1);
});

test("a package's tests may import sim, its production code may not", () => {
  expect(importing("packages/storage/log/test/a.test.ts", 'import { s } from "@varve/sim";')).toEqual([]);
  expect(importing("packages/storage/log/src/a.ts", 'import { s } from "@varve/sim";')).toHaveLength(1);
});

test("a path into another package, an unknown package and an unknown entry point are rejected", () => {
  expect(importing("packages/storage/log/src/a.ts", 'import { b } from "../../../base/record/src/b.ts";')).toEqual([
    'packages/storage/log/src/a.ts:1: "../../../base/record/src/b.ts" leaves packages/storage/log: import the package by its name, or move the file',
  ]);
  expect(importing("packages/storage/log/src/deep/a.ts", 'import { b } from "../b.ts";')).toEqual([]);
  expect(importing("packages/storage/log/src/a.ts", 'import { b } from "@varve/nothing";')).toHaveLength(1);
  expect(importing("test/a.test.ts", 'import { b } from "@varve/record/src/crc.ts";')).toHaveLength(1);
});

test("bench and tests may import scripts/program.mjs; packages may not", () => {
  expect(importing("bench/a.ts", 'import { b } from "../scripts/program.mjs";')).toEqual([]);
  expect(importing("bench/a.ts", 'import { b } from "../examples/demo/start.ts";')).toHaveLength(1);
  expect(importing("packages/cli/src/a.ts", 'import { b } from "../../../scripts/program.mjs";')).toHaveLength(1);
});

test("a gateway's tests may import other test code by path, but no source; a log's tests may not", () => {
  const path = "packages/gateways/mqtt/test/a.ts";
  expect(importing(path, 'import { b } from "../../../../test/support/b.ts";')).toEqual([]);
  expect(importing(path, 'import { b } from "../../nats/src/b.ts";')).toHaveLength(1);
  expect(importing("packages/gateways/mqtt/src/a.ts", 'import { b } from "../../../../test/b.ts";')).toHaveLength(1);
  expect(importing("packages/storage/log/test/a.ts", 'import { b } from "../../../../test/b.ts";')).toHaveLength(1);
});

test("a contract suite is imported by tests only", () => {
  expect(importing("packages/base/sim/test/a.test.ts", 'import { disk } from "@varve/runtime/contract";')).toEqual([]);
  expect(importing("packages/base/sim/src/a.ts", 'import { disk } from "@varve/runtime/contract";')).toHaveLength(1);
});

test("only process entry points import /node eagerly; client and server may do so lazily", () => {
  const eager = 'import { nodePorts } from "@varve/runtime/node";';
  const lazy = 'const { nodePorts } = await import("@varve/runtime/node");';
  expect(importing("packages/cli/src/main.ts", eager)).toEqual([]);
  expect(importing("packages/server/src/node.ts", eager)).toEqual([]);
  expect(importing("packages/client/src/base/node-ports.ts", eager)).toEqual([]);
  expect(importing("packages/client/src/facade/connect.ts", lazy)).toEqual([]);
  expect(importing("packages/client/src/facade/connect.ts", eager)).toHaveLength(1);
  expect(importing("packages/server/src/compose.ts", eager)).toHaveLength(1);
  expect(importing("packages/broker/src/broker.ts", lazy)).toHaveLength(1);
});

test("a package.json with an upward dependency, no layer or an unknown entry point is rejected", () => {
  const broken = planted({
    "packages/storage/log/package.json": JSON.stringify({
      dependencies: { "@varve/broker": "workspace:*", level: "catalog:" },
      devDependencies: { "@varve/sim": "workspace:*" },
      exports: { ".": "./src/index.ts", "./internal": "./src/internal.ts" },
    }),
    "packages/extras/package.json": "{}",
  });
  expect(manifestsGoDown(broken)).toEqual([
    "packages/extras/package.json: the package is in no layer; add it to test/tidy/layers.ts",
    expect.stringContaining(
      "packages/storage/log/package.json: log (layer 1) may import model, runtime, record, not broker",
    ),
    'packages/storage/log/package.json: "./internal" is not an entry point; there are ., ./contract, ./package.json',
  ]);
});
