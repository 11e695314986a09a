// Earlier releases, extracted from git history and run from source.

import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { connect } from "@varve/client";

/** The last release before feature levels. */
export const releaseCommit = "c6a998ebc99a3aedb5c9489dee567d2399af0078";
/** The release at feature level 4, with groups, access control, transactions and queues. */
export const level4ReleaseCommit = "d695f719d9a8e9daef225e6a0dc58d97d7eec037";
const root = join(import.meta.dirname, "../../..");

export interface Release {
  /** The script of its `varve` command. */
  readonly cli: string;
  readonly connect: typeof connect;
}

/** False in a shallow clone or a source archive. */
export function hasRelease(commit = releaseCommit): boolean {
  return spawnSync("git", ["cat-file", "-e", `${commit}^{tree}`], { cwd: root }).status === 0;
}

/** Third-party dependencies are linked from this checkout's root, which lists them all, so no registry is needed. */
export async function extractRelease(directory: string, commit = releaseCommit): Promise<Release> {
  const archive = join(directory, "release.tar");
  execFileSync("git", ["archive", "-o", archive, commit, "package.json", "tsconfig.json", "packages", "proto"], {
    cwd: root,
  });
  execFileSync("tar", ["-xf", archive, "-C", directory]);
  const packages = join(directory, "packages");
  for (const name of readdirSync(packages)) {
    const manifest = JSON.parse(readFileSync(join(packages, name, "package.json"), "utf8")) as Record<
      string,
      object | undefined
    >;
    for (const dependency of Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies })) {
      const link = join(name, "node_modules", dependency);
      const target = dependency.startsWith("@varve/")
        ? join(packages, dependency.slice("@varve/".length))
        : join(root, "node_modules", dependency);
      mkdirSync(dirname(join(packages, link)), { recursive: true });
      symlinkSync(target, join(packages, link));
    }
  }
  const client = (await import(pathToFileURL(join(packages, "client/src/index.ts")).href)) as Pick<Release, "connect">;
  return { cli: join(packages, "cli/src/main.ts"), connect: client.connect };
}
