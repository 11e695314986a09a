// Builds the image from deploy/Dockerfile. If VARVE_TEST_BASE names a bare system image, the build
// runs offline with this clone's Node and node_modules.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { docker } from "./compose-engine.ts";

const root = join(import.meta.dirname, "../../..");
const dockerfile = "deploy/Dockerfile";
const image = "varve-test";
export const nodeImage = "varve-test-node";
const context = [
  "package.json",
  "pnpm-lock.yaml",
  "pnpm-workspace.yaml",
  "tsconfig.json",
  "deploy",
  "examples",
  "scripts",
  "packages",
  "proto",
  "node_modules",
];
/** Parts of node_modules that the build does not need; over half its size. */
export const leftOut = [
  ".cache",
  ".pnpm/node@*",
  ".pnpm/typescript@*",
  ".pnpm/@typescript*",
  ".pnpm/@biomejs*",
  ".pnpm/vitest@*",
  ".pnpm/@azure*",
  ".pnpm/playwright*",
  ".pnpm/zeromq@*",
  "*.d.ts",
  "*.d.[cm]ts",
  "*[jt]s.map",
];

/** @returns the image name. */
export async function buildImage(): Promise<string> {
  const base = process.env.VARVE_TEST_BASE;
  if (base === undefined) {
    await docker(["build", "--tag", image, "--file", join(root, dockerfile), root]);
    return image;
  }
  await buildNodeImage(base);
  const sources = archive([...leftOut.map((path) => `--exclude=node_modules/${path}`), "-C", root, ...context]);
  await docker(["build", "--tag", image, "--build-arg", `NODE_IMAGE=${nodeImage}`, "--file", dockerfile, "-"], sources);
  return image;
}

export async function checkProtoFiles(name: string): Promise<void> {
  assert.match(
    await docker([
      "run",
      "--rm",
      "--network",
      "none",
      "--entrypoint",
      "cat",
      name,
      "/opt/varve/proto/varve/v1/records.proto",
    ]),
    /^service Records/m,
  );
}

/** Builds a local substitute for the Node base image. */
export async function buildNodeImage(base: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "varve-image-"));
  const node = basename(process.execPath);
  try {
    writeFileSync(join(directory, "Dockerfile"), `FROM ${base}\nCOPY ${node} /usr/local/bin/node\n`);
    await docker(
      ["build", "--tag", nodeImage, "-"],
      archive(["-C", directory, "Dockerfile", "-C", dirname(process.execPath), node]),
    );
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Streams a tar archive. */
function archive(args: readonly string[]): NodeJS.ReadableStream {
  return spawn("tar", ["-c", ...args], { stdio: ["ignore", "pipe", "inherit"] }).stdout;
}
