// The documented examples compile and run.

import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { exampleAddress, exampleOutput, examplesOf, selfContainedPages } from "../support/examples.ts";
import { type ServerProcess, startServer } from "../support/processes/server-process.ts";

const root = join(import.meta.dirname, "../..");
// Below test/, so that the packages are found as a user of the workspace finds them.
const directory = join(import.meta.dirname, ".cache", "readme");
const file = join(directory, "example.ts");
const testingDirectory = join(import.meta.dirname, ".cache", "examples");

let server: ServerProcess;

beforeAll(async () => {
  for (const made of [directory, testingDirectory]) mkdirSync(made, { recursive: true });
  server = await startServer();
});

afterAll(async () => {
  await server.stop();
  for (const made of [directory, testingDirectory]) rmSync(made, { recursive: true, force: true });
});

interface Ended {
  readonly output: string;
  readonly code: number | null;
}

async function run(path: string): Promise<Ended> {
  const child = spawn(process.execPath, [path], { stdio: ["ignore", "pipe", "pipe"] });
  const written: Buffer[] = [];
  child.stdout.on("data", (piece: Buffer) => written.push(piece));
  child.stderr.on("data", (piece: Buffer) => written.push(piece));
  const code = await new Promise<number | null>((resolve) => child.on("close", resolve));
  return { output: Buffer.concat(written).toString(), code };
}

test("the README's example compiles", () => {
  expect(examplesOf("README.md")).toHaveLength(1);
  writeFileSync(file, examplesOf("README.md")[0]!);
  const settings = {
    extends: "../../../tsconfig.json",
    include: [".", "../../../../packages/base/model/src/ambient.d.ts"],
  };
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify(settings));
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    [join(root, "node_modules/typescript/bin/tsc"), "-p", directory],
    {
      encoding: "utf8",
    },
  );
  expect({ output: stdout + stderr, status }).toEqual({ output: "", status: 0 });
});

test("the README's example stores a record and reads it back", async () => {
  const [example] = examplesOf("README.md");
  expect(example).toContain(exampleAddress);
  writeFileSync(file, example!.replace(exampleAddress, server.address));
  expect(await run(file)).toEqual({ output: expect.stringMatching(exampleOutput), code: 0 });
});

const examples = selfContainedPages.flatMap((page) =>
  examplesOf(page).map((text, at) => ({ page, number: at + 1, text })),
);

test.each(examples)("example $number of $page runs and exits", async ({ text }) => {
  const path = join(testingDirectory, "example.ts");
  writeFileSync(path, text);
  expect(await run(path)).toMatchObject({ output: expect.not.stringContaining("Error"), code: 0 });
});
