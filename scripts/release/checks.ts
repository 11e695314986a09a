// What a commit and the flags must satisfy before a release.

import { readFileSync } from "node:fs";
import { packageDirectories } from "../workspace.mjs";
import { ReleaseError, run, runShown } from "./commands.ts";

export function versionOf(directory: string): string {
  return (JSON.parse(readFileSync(`${directory}/package.json`, "utf8")) as { version: string }).version;
}

/** @throws {ReleaseError} unless `oci` starts with a host. Without one, skopeo and Kubernetes would choose Docker Hub. */
export function checkOciPrefix(oci: string): void {
  if (!/^[\w-]+[.:][\w.:-]+(?:\/[a-z0-9._-]+)*$/.test(oci))
    throw new ReleaseError("--oci must be a registry's host and a lowercase path, such as registry.example.com/team");
}

/**
 * @param tag the tag that started the release, if any.
 * @throws {ReleaseError} that lists every problem of the versions, the changelog and the working tree.
 */
export function checkSource(version: string, commit: string, tag: string | undefined): void {
  const problems = [...versionProblems(version), ...changelogProblems(version), ...gitProblems(version, commit, tag)];
  if (problems.length > 0) throw new ReleaseError(`cannot release ${version}:\n- ${problems.join("\n- ")}`);
}

function* versionProblems(version: string): Iterable<string> {
  // npm would make a prerelease the `latest` version.
  if (!/^\d+\.\d+\.\d+$/.test(version)) yield "the version must have the form MAJOR.MINOR.PATCH";
  for (const directory of packageDirectories("."))
    if (versionOf(directory) !== version) yield `${directory}/package.json has the version ${versionOf(directory)}`;
  const chart = readFileSync("deploy/helm/Chart.yaml", "utf8").split("\n");
  for (const line of [`version: ${version}`, `appVersion: ${version}`])
    if (!chart.includes(line)) yield `deploy/helm/Chart.yaml lacks "${line}"`;
}

function* changelogProblems(version: string): Iterable<string> {
  const [, section = ""] = readFileSync("CHANGELOG.md", "utf8").split(/^## /m);
  const [heading] = section.split("\n");
  if (heading !== version) yield `the first section of CHANGELOG.md is "${heading}", not "${version}"`;
  if (!/^- /m.test(section)) yield "the first section of CHANGELOG.md lists no change";
}

function* gitProblems(version: string, commit: string, tag: string | undefined): Iterable<string> {
  const name = `v${version}`;
  if (tag !== undefined && tag !== name) yield `the tag is ${tag}, not ${name}`;
  if (run("git", "tag", "--list", name) !== run("git", "tag", "--list", name, "--points-at", commit))
    yield `the tag ${name} is on another commit; choose a new version`;
  if (run("git", "rev-parse", "HEAD") !== commit) yield "HEAD has moved since the release began";
  const changes = run("git", "status", "--porcelain", "--untracked-files=normal");
  if (changes !== "") yield `the working tree has uncommitted changes:\n${changes}`;
}

/** @param mayRun whether to run the stages and parts that have not yet passed on this commit. */
export function checkTests(mayRun: boolean): void {
  const rows = run(".ci/run", "full", "--missing", "--list");
  const missing = [...new Set(rows.match(/^\S+(?=\t)/gm))].join(", ");
  if (missing === "") return;
  if (!mayRun) throw new ReleaseError(`not yet passed on this commit: ${missing}; run .ci/run full --missing`);
  console.log(`running what has not yet passed on this commit: ${missing}`);
  runShown(".ci/run", "full", "--missing");
  checkTests(false);
}
