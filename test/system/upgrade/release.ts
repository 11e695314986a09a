// Earlier releases, extracted from git history and run from source.

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, globSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { connect } from "@varve/client";

/** The release 0.2.0, at feature level 4. */
export const level4ReleaseCommit = "d695f719d9a8e9daef225e6a0dc58d97d7eec037";
/** The release that follows 0.3.0 and has no number, at feature level 6. */
export const level6ReleaseCommit = "f232daffeaf66c3a7d88d82e6f5e4d10246d6b2b";
/** The release 0.4.0, at feature level 7. */
export const level7ReleaseCommit = "59606bf4ab9d4d115a7162f69ed47dbf499f33b9";
/** Every release, oldest first. Each has frozen data, and only the last runs beside the checkout. */
export const releases = [
  { version: "0.1.0", featureLevel: 1, commit: "c6a998ebc99a3aedb5c9489dee567d2399af0078" },
  { version: "0.2.0", featureLevel: 4, commit: level4ReleaseCommit },
  { version: "0.3.0", featureLevel: 5, commit: "75eb1105a6ae9a86e1f76a47c8aa199a9ba17504" },
  { version: "level-6", featureLevel: 6, commit: level6ReleaseCommit },
  { version: "0.4.0", featureLevel: 7, commit: level7ReleaseCommit },
  { version: "0.5.0", featureLevel: 8, commit: "20d52d13fbe27c60bf3a122cde8d289b6ef23d0a" },
] as const;
/** The release from which every CI run upgrades, and with which it compares the checkout. */
export const lastRelease = releases.at(-1)!;
export const root = join(import.meta.dirname, "../../..");

export interface Release {
  /** The script of its `varve` command. */
  readonly cli: string;
  readonly connect: typeof connect;
}

/** False in a shallow clone or a source archive. */
export function hasRelease(commit: string): boolean {
  return spawnSync("git", ["cat-file", "-e", `${commit}^{tree}`], { cwd: root }).status === 0;
}

/** Third-party dependencies are linked from this checkout, so no registry is needed. */
export async function extractRelease(directory: string, commit: string): Promise<Release> {
  const archive = join(directory, "release.tar");
  execFileSync("git", ["archive", "-o", archive, commit, "package.json", "tsconfig.json", "packages", "proto"], {
    cwd: root,
  });
  execFileSync("tar", ["-xf", archive, "-C", directory]);
  const workspace = packagesIn(directory);
  for (const path of workspace.values()) {
    const { dependencies, optionalDependencies, peerDependencies } = manifestOf(path);
    for (const dependency of Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })) {
      const link = join(path, "node_modules", dependency);
      const installed = [root, join(root, "test"), path.replace(directory, root)].map((owner) =>
        join(owner, "node_modules", dependency),
      );
      mkdirSync(dirname(link), { recursive: true });
      symlinkSync(workspace.get(dependency) ?? installed.find(existsSync) ?? installed[0]!, link);
    }
  }
  const packages = join(directory, "packages");
  const client = (await import(pathToFileURL(join(packages, "client/src/index.ts")).href)) as Pick<Release, "connect">;
  return { cli: join(packages, "cli/src/main.ts"), connect: client.connect };
}

/** The directories of a tree's workspace packages, by name. */
export function packagesIn(tree: string): Map<string, string> {
  const files = globSync(["packages/*/package.json", "packages/*/*/package.json"], { cwd: tree });
  return new Map(files.map((file) => join(tree, dirname(file))).map((path) => [manifestOf(path).name, path]));
}

function manifestOf(path: string) {
  return JSON.parse(readFileSync(join(path, "package.json"), "utf8"));
}
