// What the compiler tells an application that misuses the SDK.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const root = join(import.meta.dirname, "../..");

test("an object as a record's value is reported as the value's type", () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-types-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const source = `import type { Transaction, Varve } from ${JSON.stringify(relative(directory, join(root, "packages/client/src/index.ts")))};
    declare const varve: Varve, tx: Transaction;
    varve.send("t", { value: { id: 1 } });
    varve.send("t", [{ value: { id: 1 } }]);
    tx.send("t", { value: { id: 1 } });`;
  writeFileSync(join(directory, "app.mts"), source);
  const config = {
    extends: join(root, "tsconfig.json"),
    files: ["app.mts", join(root, "packages/base/model/src/ambient.d.ts")],
  };
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify(config));
  const { stdout } = spawnSync(process.execPath, [join(root, "node_modules/typescript/bin/tsc"), "-p", directory], {
    encoding: "utf8",
  });
  const errors = stdout.split(/^(?=\S)/m);
  expect(errors).toEqual(
    Array(3).fill(
      expect.stringMatching(/'id' does not exist in type 'Uint8Array|not assignable to type 'RecordField'/),
    ),
  );
});
