// The directory of a built release: its manifest, and the checksums of its files.

import { hash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ReleaseError } from "./commands.ts";

/** Where a release is built, from the repository root. */
export const releaseDirectory = "release";
const manifestFile = "release.json";
const checksumsFile = "SHA256SUMS";

/** The contents of release.json. File names are relative to the release's directory. */
export interface Release {
  readonly version: string;
  readonly commit: string;
  /** The npm packages, each after its peers. */
  readonly packages: readonly { readonly name: string; readonly file: string }[];
  /** An archive of `docker save` for each architecture. */
  readonly images: readonly { readonly architecture: string; readonly file: string }[];
  readonly chartFile: string;
  /** `HOST/PATH` of the registry in which the chart expects its image, if the build was given one. */
  readonly oci: string | undefined;
}

export function pathOf(file: string): string {
  return `./${join(releaseDirectory, file)}`;
}

export function sha256Of(file: string): string {
  return hash("sha256", readFileSync(pathOf(file)));
}

/** A line for each file, in the format of `sha256sum`. */
function checksumLines(): readonly string[] {
  const files = readdirSync(releaseDirectory).filter((file) => file !== checksumsFile);
  return files.sort().map((file) => `${sha256Of(file)}  ${file}`);
}

/** Writes the checksums last, so that an interrupted build cannot be published. */
export function completeRelease(release: Release): void {
  writeFileSync(pathOf(manifestFile), `${JSON.stringify(release, undefined, 2)}\n`);
  writeFileSync(pathOf(checksumsFile), `${checksumLines().join("\n")}\n`);
}

/** @throws {ReleaseError} if a file was changed, added or removed after the build. */
export function readVerifiedRelease(): Release {
  if (!existsSync(pathOf(checksumsFile)))
    throw new ReleaseError(`${pathOf(checksumsFile)} is missing; build the release with npm run release`);
  const recorded = new Set(readFileSync(pathOf(checksumsFile), "utf8").trimEnd().split("\n"));
  const lines = recorded.symmetricDifference(new Set(checksumLines()));
  const files = new Set([...lines].map((line) => line.split("  ").at(-1)));
  if (files.size > 0) throw new ReleaseError(`these files do not match ${checksumsFile}: ${[...files].join(", ")}`);
  return JSON.parse(readFileSync(pathOf(manifestFile), "utf8")) as Release;
}
