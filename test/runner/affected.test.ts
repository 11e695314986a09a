// Which slow tests and seeds `npm run check` runs for a change, and which parts CI adds.

import { expect, test } from "vitest";
import { repository } from "../tidy/tree.ts";
import { itemsAffectedBy, packagesOf, partsAffectedBy, partsWithin, testsOfDirectory } from "./affected.ts";
import { allItems } from "./work.ts";

const namesFor = (...changed: string[]) => itemsAffectedBy(changed).map(({ name }) => name);

test("a gateway's change selects its slow tests and seeds, but no real clients and no other package", () => {
  const names = namesFor("packages/gateways/mqtt/src/index.ts");
  expect(names).toContain("packages/gateways/mqtt/test/scenarios/sessions.test.ts");
  expect(names).toContain("test/integration/protocols/access.test.ts");
  expect(names.filter((name) => name.startsWith("sim "))).toEqual(["sim mqtt", "sim mqtt from 2"]);
  expect(names).not.toContain("packages/gateways/mqtt/test/system/clients.test.ts");
  expect(names).not.toContain("packages/storage/log/test/histories.test.ts");
});

test("a change to the log selects its crash test, and a changed slow test selects itself", () => {
  expect(namesFor("packages/storage/log/src/index.ts")).toContain(
    "packages/storage/log/test/system/exhaustive.test.ts",
  );
  expect(namesFor("test/integration/deploy.test.ts")).toContain("test/integration/deploy.test.ts");
});

test("a change to the broker's copying of logs selects the tests of restores and mirrors", () => {
  const names = namesFor("packages/broker/src/log-copy.ts");
  expect(names).toContain("packages/backup/test/scenarios/restore.test.ts");
  expect(names).toContain("packages/mirror/test/scenarios/standby.test.ts");
});

test("any change selects the project-wide lint rules, and no change selects nothing", () => {
  expect(namesFor("LICENSE")).toContain("promises and cycles");
  expect(namesFor()).toEqual([]);
});

test("changed test code selects the slow tests that import it", () => {
  expect(namesFor("test/support/protocols/drivers.ts")).toContain("test/integration/protocols/access.test.ts");
});

test("a change selects the parts that own it, or whose tests import it", () => {
  const partsFor = (...changed: string[]) => partsAffectedBy(changed).map(({ name }) => name);
  expect(partsFor("deploy/helm/values.yaml", "deploy/compose.secure.yaml")).toEqual(["compose", "kubernetes"]);
  expect(partsFor("site/home.md")).toEqual(["site"]);
  expect(partsFor("docs/sdk.md")).toEqual([]);
  expect(partsFor("test/system/cli/up.test.ts")).toEqual(["commands"]);
  expect(partsFor("test/system/load-clients.ts")).toEqual(expect.arrayContaining(["compose", "kubernetes"]));
  expect(partsFor("packages/broker/src/index.ts", "README.md")).toEqual(["long-tests", "long-scenarios"]);
});

test("each changed package is named once", () => {
  const changed = [
    "packages/client/src/a.ts",
    "packages/base/api/package.json",
    "packages/client/test/b.ts",
    "docs/c.md",
  ];
  expect(packagesOf(changed)).toEqual(["packages/base/api", "packages/client"]);
});

test("each row of the table names a directory and tests that exist", () => {
  const unmatched = (prefixes: string[], names: readonly string[]) =>
    prefixes.filter((prefix) => !names.some((name) => name.startsWith(prefix)));
  const itemNames = allItems().map(({ name }) => name);
  expect(unmatched(Object.keys(testsOfDirectory), repository().paths)).toEqual([]);
  expect(unmatched(Object.values(testsOfDirectory).flat(), itemNames)).toEqual([]);
});

test("a bounded run takes the shortest parts that fit", () => {
  const parts = [500, 100, 300].map((budgetSeconds) => ({ budgetSeconds }));
  expect(partsWithin(parts, 400, (part) => part.budgetSeconds)).toEqual([
    { budgetSeconds: 100 },
    { budgetSeconds: 300 },
  ]);
  expect(partsWithin(parts, 900, (part) => part.budgetSeconds)).toHaveLength(3);
});
