// The image that the compose file runs, built from deploy/Dockerfile: as a person builds it, or, where nothing can be pulled and a container
// reaches no registry, from a bare system image (VARVE_TEST_BASE) with this clone's own Node and packages.

import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { docker } from "./compose-engine.ts";

const root = join(import.meta.dirname, "../..");
const dockerfile = "deploy/Dockerfile";
const image = "varve-test";
const nodeImage = "varve-test-node";
const context = [
  "package.json",
  "pnpm-lock.yaml",
  "pnpm-workspace.yaml",
  "tsconfig.json",
  "deploy",
  "examples",
  "scripts",
  "packages",
  "node_modules",
];
/** Of node_modules, what no build asks for: more than half of it. */
const leftOut = [".cache", ".pnpm/node@*", ".pnpm/typescript@*", ".pnpm/@typescript*", ".pnpm/@biomejs*", ".pnpm/vitest@*"];

/** @returns its name. */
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

/** In the place of the image with Node that would be pulled. */
async function buildNodeImage(base: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "varve-image-"));
  const node = basename(process.execPath);
  try {
    writeFileSync(join(folder, "Dockerfile"), `FROM ${base}\nCOPY ${node} /usr/local/bin/node\n`);
    await docker(["build", "--tag", nodeImage, "-"], archive(["-C", folder, "Dockerfile", "-C", dirname(process.execPath), node]));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** What `tar` makes of some files, as it is made. */
function archive(args: readonly string[]): NodeJS.ReadableStream {
  return spawn("tar", ["-c", ...args], { stdio: ["ignore", "pipe", "inherit"] }).stdout;
}
