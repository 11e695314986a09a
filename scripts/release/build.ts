// `npm run release`: checks the commit, and builds the files of its release. Publishes nothing.
// See docs/internals/releasing.md.

import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { basename } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { repositoryUrl } from "../packaging/repository.ts";
import { buildChart } from "./chart.ts";
import { checkOciPrefix, checkSource, checkTests, versionOf } from "./checks.ts";
import { ReleaseError, run, runScript } from "./commands.ts";
import { completeRelease, pathOf, type Release, releaseDirectory } from "./directory.ts";

const architectures = ["amd64", "arm64"];

function buildPackages(): Release["packages"] {
  const tarballs = run(process.execPath, "scripts/packaging/pack.ts", releaseDirectory).split("\n");
  return tarballs.map((path) => {
    const { name } = JSON.parse(run("tar", "-xzOf", path, "package/package.json")) as { name: string };
    return { name, file: basename(path) };
  });
}

interface ImageOptions {
  readonly version: string;
  readonly commit: string;
  readonly repository: string | undefined;
  /** Replaces the Dockerfile's base image. */
  readonly nodeImage: string | undefined;
}

/** Docker needs an emulator for any architecture other than the machine's. */
function buildImage(architecture: string, options: ImageOptions): Release["images"][number] {
  const { version, commit, repository, nodeImage } = options;
  const name = `varve:${version}-${commit.slice(0, 8)}-${architecture}`;
  const file = `varve-image-${version}-${architecture}.tar`;
  const flags = [
    `--platform=linux/${architecture}`,
    `--label=org.opencontainers.image.version=${version}`,
    `--label=org.opencontainers.image.revision=${commit}`,
    ...(repository === undefined ? [] : [`--label=org.opencontainers.image.source=${repository}`]),
    nodeImage === undefined ? "--pull" : `--build-arg=NODE_IMAGE=${nodeImage}`,
  ];
  run("docker", "build", "--file=deploy/Dockerfile", `--tag=${name}`, ...flags, ".");
  run("docker", "save", "--output", pathOf(file), name);
  run("docker", "image", "rm", name);
  return { architecture, file };
}

/** The root's dependencies are all the libraries that the packages and the image load or inline. */
function buildSbom(version: string): void {
  const { packageManager } = JSON.parse(readFileSync("package.json", "utf8")) as { packageManager: string };
  const flags = ["--sbom-format=cyclonedx", "--sbom-type=application", "--prod", "--filter=varve"];
  run("npx", "--yes", packageManager, "sbom", ...flags, "--out", pathOf(`varve-${version}.cdx.json`));
}

runScript("npm run release -- [--check] [--tag TAG] [--oci HOST/PATH] [--arch ARCH] [--node-image IMAGE]", () => {
  const { values } = parseArgs({
    options: {
      check: { type: "boolean" },
      tag: { type: "string" },
      oci: { type: "string" },
      arch: { type: "string" },
      "node-image": { type: "string" },
    },
  });
  const { oci, arch } = values;
  if (oci !== undefined) checkOciPrefix(oci);
  if (arch !== undefined && !architectures.includes(arch))
    throw new ReleaseError(`--arch must be ${architectures.join(" or ")}`);
  const repository = repositoryUrl(".");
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

  console.log("building the chart, the packages, the SBOM and the images");
  rmSync(releaseDirectory, { recursive: true, force: true });
  mkdirSync(releaseDirectory);
  const chartFile = buildChart(version, oci, repository);
  const packages = buildPackages();
  buildSbom(version);
  const imageOptions = { version, commit, repository, nodeImage: values["node-image"] };
  const images = (arch === undefined ? architectures : [arch]).map((one) => buildImage(one, imageOptions));
  checkSource(version, commit, values.tag);
  completeRelease({ version, commit, packages, images, chartFile, oci });
  console.log(`${version} is in ${releaseDirectory}/; npm run release:publish uploads it`);
});
