// Publishes tiny images of two architectures and the real chart to a registry on loopback. Needs no container engine.

import { hash } from "node:crypto";
import { mkdtempDisposableSync, readFileSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readPage } from "../../support/examples.ts";
import { Project, root } from "../published/project.ts";
import { startOciRegistry } from "./registries.ts";

const { version } = JSON.parse(readPage("package.json")) as { version: string };
const repository = "https://git.example.com/team/varve";
const healthcheck = { Test: ["CMD", "true"] };

/** Writes an archive as `docker save` does, whose only layer holds `text`. */
async function writeImage(clone: Project, architecture: string, text: string) {
  const stage = new Project(clone.path(architecture));
  stage.write("text", text);
  await stage.run("tar", "-cf", "layer.tar", "text");
  const rootfs = { type: "layers", diff_ids: [`sha256:${hash("sha256", readFileSync(stage.path("layer.tar")))}`] };
  stage.write(
    "config.json",
    JSON.stringify({ architecture, os: "linux", config: { Healthcheck: healthcheck }, rootfs }),
  );
  stage.write("manifest.json", JSON.stringify([{ Config: "config.json", Layers: ["layer.tar"] }]));
  const file = `varve-image-${architecture}.tar`;
  await stage.run("tar", "-cf", `../release/${file}`, "manifest.json", "config.json", "layer.tar");
  return { architecture, file };
}

/** Runs `code` in the clone, with the exports of one of the release's modules as `script`. */
function runWith(clone: Project, module: string, code: string): Promise<string> {
  const path = JSON.stringify(join(root, "scripts/release", module));
  return clone.run(process.execPath, "--eval", `const script = require(${path}); ${code}`);
}

test("one tag serves both architectures, and the chart names it", async () => {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "varve-uploads-"));
  await using registry = await startOciRegistry(new Project(join(scratch.path, "registry")));
  const oci = `${registry.address}/team`;
  const image = `${oci}/varve:${version}`;

  const clone = new Project(join(scratch.path, "clone"));
  symlinkSync(join(root, "deploy"), clone.path("deploy"));
  await clone.run("mkdir", "release");
  await clone.run("git", "init", "--quiet");
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"];
  await clone.run("git", ...identity, "commit", "--allow-empty", "--message", "release");
  const release = {
    version,
    commit: (await clone.run("git", "rev-parse", "HEAD")).trim(),
    packages: [],
    images: [await writeImage(clone, "amd64", "first"), await writeImage(clone, "arm64", "second")],
    chartFile: `varve-chart-${version}.tgz`,
    oci,
  };
  await runWith(clone, "chart.ts", `script.buildChart(...${JSON.stringify([version, oci, repository])})`);
  const complete = () => runWith(clone, "directory.ts", `script.completeRelease(${JSON.stringify(release)})`);
  const publish = (to: string) => clone.run(process.execPath, join(root, "scripts/release/publish.ts"), "--oci", to);
  await complete();

  await expect(publish(`${registry.address}/other`)).rejects.toThrow(`the chart names an image in ${oci};`);
  expect((await publish(oci)).match(/(?<=^published: ).*/gm)).toEqual([image, `${oci}/charts/varve:${version}`]);
  expect(await publish(oci)).not.toMatch(/^published: /m);

  for (const { architecture } of release.images) {
    const flags = ["--tls-verify=false", "--config", "--raw", `docker://${image}`];
    const config = JSON.parse(await clone.run("skopeo", `--override-arch=${architecture}`, "inspect", ...flags));
    expect(config).toMatchObject({ architecture, config: { Healthcheck: healthcheck } });
  }
  const chart = [`oci://${oci}/charts/varve`, "--version", version, "--plain-http"];
  expect(await clone.run("helm", "template", "varve", ...chart, "--set=insecure=true")).toContain(`image: "${image}"`);
  expect(await clone.run("helm", "show", "chart", ...chart)).toContain(`sources:\n- ${repository}\n`);

  await writeImage(clone, "arm64", "another build");
  await complete();
  await expect(publish(oci)).rejects.toThrow(`${image} exists with other contents`);
});
