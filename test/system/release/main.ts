// Releases a snapshot of the working tree, publishes it to registries on loopback, and uses it from there.

import assert from "node:assert/strict";
import { appendFileSync, globSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parts } from "../../runner/parts.ts";
import { PassRecord } from "../../runner/pass-record.ts";
import { fastStage, stages } from "../../runner/stages.ts";
import { tallyOfExit } from "../../runner/tally.ts";
import { exampleAddress, examplesOf, readPage } from "../../support/examples.ts";
import { docker } from "../compose/compose-engine.ts";
import { buildNodeImage, leftOut, nodeImage } from "../compose/compose-image.ts";
import { snapshotRepository } from "../published/command.ts";
import { checkIntegrations } from "../published/libraries.ts";
import { installNode, Project, toolchains } from "../published/project.ts";
import { addUser, type Registry, startInstallRegistry, startNpmRegistry, startOciRegistry } from "./registries.ts";

const { version } = JSON.parse(readPage("package.json")) as { version: string };
using scratch = mkdtempDisposableSync(join(tmpdir(), "varve-release-"));
const project = (name: string, environment?: NodeJS.ProcessEnv) =>
  new Project(join(scratch.path, name), dirname(process.execPath), environment);
const passes = join(scratch.path, "passed");
const clone = project("clone", { VARVE_TEST_PASSED: passes });
const release = (...flags: string[]) => clone.run("npm", "run", "-s", "release", "--", ...flags);
const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"];
const git = (...args: string[]) => clone.run("git", ...identity, ...args);
const read = (file: string) => readFileSync(clone.path(file), "utf8");
const offlineBase = process.env.VARVE_TEST_BASE;
const repository = "https://git.example.com/team/varve";

/** Commits a releasable snapshot, whose parent has the release's tag. */
async function prepareClone(): Promise<void> {
  await snapshotRepository(clone);
  await git("reset", "--hard");
  await git("update-ref", `refs/tags/v${version}`, "HEAD");
  clone.write("CHANGELOG.md", `# Changelog\n\n## ${version}\n\n- A change.\n`);
  await clone.run("npm", "pkg", "set", `repository=${repository}`);
  if (offlineBase !== undefined) {
    // An offline build takes the clone's own dependencies.
    const unneeded = leftOut.map((path) => `node_modules/${path.startsWith("*") ? "**/" : ""}${path}`);
    clone.write(".dockerignore", [".git", "bench", "docs", "release", "test", ...unneeded].join("\n"));
    await buildNodeImage(offlineBase);
  }
  await git("commit", "--all", "--message", "release");
}

async function checkRejectedSource(): Promise<void> {
  clone.write("CHANGELOG.md", "## Unreleased\n");
  for (const file of ["packages/client/package.json", "deploy/helm/Chart.yaml"])
    clone.write(file, read(file).replace(version, "0.0.1"));
  await assert.rejects(release("--check", "--tag", "v0.0.2"), ({ message }: Error) => {
    assert.match(message, /packages\/client\/package\.json has the version 0\.0\.1/);
    assert.match(message, /Chart\.yaml lacks "version: /);
    assert.match(message, /CHANGELOG\.md is "Unreleased".*\n.*lists no change/);
    assert.match(message, /the tag is v0\.0\.2.*\n.*is on another commit/);
    assert.match(message, /uncommitted changes/);
    return true;
  });
  await git("reset", "--hard");
  await git("update-ref", `refs/tags/v${version}`, "HEAD");
}

/** The full run includes this test, so the snapshot's passes are made up, in a record of its own. */
async function checkBuild(oci: Registry): Promise<void> {
  const record = new PassRecord(passes, clone.directory);
  const late = [fastStage.name, "kills", "site"];
  for (const { name } of [...stages, ...parts]) if (!late.includes(name)) record.update(name, tallyOfExit(0));
  await assert.rejects(release("--check"), /not yet passed on this commit: fast, kills, site;/);
  for (const name of late) record.update(name, tallyOfExit(0));
  assert.match(await release("--check"), /can be released/);

  // The engine has no emulator, so uploads.test.ts covers the second architecture.
  const target = ["--oci", `${oci.address}/team`, "--arch", process.arch === "x64" ? "amd64" : process.arch];
  await release("--tag", `v${version}`, ...target, ...(offlineBase === undefined ? [] : ["--node-image", nodeImage]));
  await project("clone/release").run("sha256sum", "--check", "--strict", "SHA256SUMS");
  const { components } = JSON.parse(read(`release/varve-${version}.cdx.json`)) as { components: { purl: string }[] };
  const listed = components.map(({ purl }) => decodeURIComponent(purl));
  for (const [name, pinned] of Object.entries(JSON.parse(read("package.json")).dependencies))
    assert(listed.includes(`pkg:npm/${name}@${pinned}`), `the SBOM lacks ${name}`);
}

async function checkPublish(npm: Registry, oci: Registry): Promise<void> {
  const maintainer = project("clone", { npm_config_userconfig: clone.path(".git/npmrc") });
  const targets = ["--npm", `http://${npm.address}`, "--oci", `${oci.address}/team`];
  const publish = () => maintainer.run("npm", "run", "-s", "release:publish", "--", ...targets);
  const uploadsIn = (output: string) => output.match(/(?<=^published: ).*/gm) ?? [];

  clone.write(".git/npmrc", await addUser(npm, "guest"));
  await assert.rejects(publish(), ({ message }: Error) => {
    assert.match(message, /code E403/);
    assert.equal(uploadsIn(message).length, 6, "only the libraries precede the command");
    return true;
  });
  clone.write(".git/npmrc", await addUser(npm, "owner"));
  assert.deepEqual(uploadsIn(await publish()), [
    `varve@${version}`,
    `${oci.address}/team/varve:${version}`,
    `${oci.address}/team/charts/varve:${version}`,
  ]);
  assert.deepEqual(uploadsIn(await publish()), []);

  // A changed file stays changed, and the packages are looked up first, so the chart has to come before them.
  for (const file of [`varve-chart-${version}.tgz`, `varve-client-${version}.tgz`]) {
    appendFileSync(clone.path(`release/${file}`), "changed");
    await assert.rejects(publish(), new RegExp(`do not match SHA256SUMS: ${file}\n`));
    await clone.run("sh", "-c", "cd release && sha256sum release.json varve-* >SHA256SUMS");
    await assert.rejects(
      publish(),
      file.includes("chart") ? /charts\S+ exists with other/ : /client\S+ exists with other/,
    );
  }
}

async function checkReadme(npm: Registry): Promise<void> {
  const usualUrl = (await clone.run("npm", "config", "get", "registry")).trim();
  await using registry = await startInstallRegistry(npm, usualUrl);
  const cache = join(scratch.path, "npm-cache");
  const app = project("app", {
    npm_config_registry: `http://${registry.address}`,
    npm_config_cache: cache,
    npm_config_audit: "false",
    XDG_STATE_HOME: join(scratch.path, "state"),
  });
  const varve = (...args: string[]) => app.run("npx", "--yes", "varve", ...args, "--data-dir", app.path("data"));
  const { bootstrap, gatewayUrl } = JSON.parse(await varve("up", "--detach", "--port", "0", "--format", "json"));
  try {
    assert.equal(globSync("_npx/*/node_modules/varve", { cwd: cache }).length, 1, "npx ran another copy of Varve");
    await app.install("@varve/client", "zod@4.7.4");
    app.write("readme.mts", examplesOf("README.md").join("\n").replace(exampleAddress, bootstrap));
    const output = await app.run("node", "readme.mts");
    assert.match(output, /^on disk: partition [0-2], offset 0\nc42 9\nmailing ada@example\.com\n$/);
    // The README's program has a topic of the guide's name.
    const requests = /```sh\n(curl [^`]+)```/.exec(readPage("docs/http.md"))![1]!.replaceAll("orders", "sales");
    const responses = await app.run("bash", "-ec", requests.replaceAll("localhost:8080", new URL(gatewayUrl).host));
    assert.match(responses, /"key":"c42","value":"\{\\"total\\":19\.90\}"/);
    const commands = readPage("README.md").match(/^varve (?:replay|bench) .*/gm)!;
    assert.equal(commands.length, 2);
    for (const command of commands) await app.run("bash", "-ec", `npx --yes ${command} --bootstrap ${bootstrap}`);
  } finally {
    await varve("reset", "--yes");
  }
}

async function checkInstalls(npm: Registry): Promise<void> {
  await using registry = await startInstallRegistry(npm, (await clone.run("npm", "config", "get", "registry")).trim());
  const { packages } = JSON.parse(read("release/release.json")) as { packages: { name: string }[] };
  for (const toolchain of toolchains) {
    const app = new Project(join(scratch.path, `npm-${toolchain.npm}`), await installNode(scratch.path, toolchain), {
      npm_config_registry: `http://${registry.address}`,
      npm_config_cache: join(scratch.path, "npm-cache"),
      // This registry redirects, so its tarballs are on other hosts, which npm 12 rejects by default.
      npm_config_allow_remote: "all",
    });
    await app.install(...packages.map(({ name }) => name));
    assert.equal(await app.run(app.path("node_modules/.bin/varve"), "--version"), `${version}\n`);
    await checkIntegrations(app);
    for (const { name } of packages) {
      const manifest = JSON.parse(readFileSync(app.path(`node_modules/${name}/package.json`), "utf8"));
      assert.equal(manifest.repository.url, `git+${repository}.git`, name);
    }
  }
}

async function checkImageAndChart({ address }: Registry): Promise<void> {
  const image = `${address}/team/varve:${version}`;
  await docker(["pull", image]);
  try {
    assert.equal(await docker(["run", "--rm", "--network", "none", image, "--version"]), version);
  } finally {
    await docker(["image", "rm", image]);
  }
  const chart = [`oci://${address}/team/charts/varve`, "--version", version, "--plain-http"];
  assert.match(await clone.run("helm", "show", "chart", ...chart), new RegExp(`^appVersion: ${version}$`, "m"));
  const manifests = await clone.run("helm", "template", "varve", ...chart, "--set", "insecure=true");
  assert(manifests.includes(`image: "${image}"`), "the chart does not name its image");
}

await using npm = await startNpmRegistry(project("registries"));
await using oci = await startOciRegistry(project("registries"));
const steps = {
  "snapshot the working tree": prepareClone,
  "reject a wrong version, changelog, tag and tree": checkRejectedSource,
  "build once every stage and part has passed": () => checkBuild(oci),
  "publish, resume after a failure, and reject changed files": () => checkPublish(npm, oci),
  "npx varve up, and the README's examples": () => checkReadme(npm),
  "install from the registry with npm 10, 11 and 12": () => checkInstalls(npm),
  "pull the image and the chart": () => checkImageAndChart(oci),
};
for (const [name, step] of Object.entries(steps)) {
  await step();
  console.log(`  ${name} (at ${process.uptime().toFixed(0)} s)`);
}
