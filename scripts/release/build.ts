// `npm run release`: checks the commit, and builds the files of its release. Publishes nothing.
// See docs/internals/releasing.md.

import { mkdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { basename } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { checkSource, checkTests, versionOf } from "./checks.ts";
import { run, runScript } from "./commands.ts";
import { completeRelease, pathOf, type Release, releaseDirectory } from "./directory.ts";

function buildChart(version: string): string {
  const file = `varve-chart-${version}.tgz`;
  run("helm", "package", "deploy/helm", "--destination", releaseDirectory);
  renameSync(pathOf(`varve-${version}.tgz`), pathOf(file));
  return file;
}

function buildPackages(): Release["packages"] {
  const tarballs = run(process.execPath, "scripts/packaging/pack.ts", releaseDirectory).split("\n");
  return tarballs.map((path) => {
    const { name } = JSON.parse(run("tar", "-xzOf", path, "package/package.json")) as { name: string };
    return { name, file: basename(path) };
  });
}

function buildImage(version: string, commit: string, nodeImage: string | undefined): string {
  const [name, file] = [`varve:${version}-${commit.slice(0, 8)}`, `varve-image-${version}.tar`];
  const flags = [
    `--label=org.opencontainers.image.version=${version}`,
    `--label=org.opencontainers.image.revision=${commit}`,
    nodeImage === undefined ? "--pull" : `--build-arg=NODE_IMAGE=${nodeImage}`,
  ];
  run("docker", "build", "--file=deploy/Dockerfile", `--tag=${name}`, ...flags, ".");
  run("docker", "save", "--output", pathOf(file), name);
  run("docker", "image", "rm", name);
  return file;
}

/** The root's dependencies are all the libraries that the packages and the image load or inline. */
function buildSbom(version: string): void {
  const { packageManager } = JSON.parse(readFileSync("package.json", "utf8")) as { packageManager: string };
  const flags = ["--sbom-format=cyclonedx", "--sbom-type=application", "--prod", "--filter=varve"];
  run("npx", "--yes", packageManager, "sbom", ...flags, "--out", pathOf(`varve-${version}.cdx.json`));
}

runScript("npm run release -- [--check] [--tag TAG] [--node-image IMAGE]", () => {
  const { values } = parseArgs({
    options: { check: { type: "boolean" }, tag: { type: "string" }, "node-image": { type: "string" } },
  });
  const [version, commit] = [versionOf("."), run("git", "rev-parse", "HEAD")];
  checkSource(version, commit, values.tag);
  if (values.check) {
    checkTests(false);
    return console.log(`${commit} can be released as ${version}`);
  }
  // A missing tool should not show only after hours of tests.
  run("helm", "version");
  run("docker", "version");
  checkTests(true);

  console.log("building the chart, the packages, the SBOM and the image");
  rmSync(releaseDirectory, { recursive: true, force: true });
  mkdirSync(releaseDirectory);
  // The chart comes first, since Helm gives its file the name of the command's tarball.
  const chartFile = buildChart(version);
  const packages = buildPackages();
  buildSbom(version);
  const imageFile = buildImage(version, commit, values["node-image"]);
  checkSource(version, commit, values.tag);
  completeRelease({ version, commit, packages, imageFile, chartFile });
  console.log(`${version} is in ${releaseDirectory}/; npm run release:publish uploads it`);
});
