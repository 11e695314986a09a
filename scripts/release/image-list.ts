// Joins the images of several architectures under one manifest list, since skopeo can copy a list but not create one.
// The images keep Docker's format, because a conversion to OCI's would drop their HEALTHCHECK.

import { hash } from "node:crypto";
import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "./commands.ts";
import { pathOf, type Release } from "./directory.ts";

/** Writes the images and their list to the empty `directory`, in the layout of skopeo's `dir:` transport. */
export function writeImageList(images: Release["images"], directory: string): void {
  const manifests = images.map(({ architecture, file }) => {
    // A copy empties its destination first, so each image gets its own.
    const single = join(directory, architecture);
    run("skopeo", "copy", "--dest-compress", "--format=v2s2", `docker-archive:${pathOf(file)}`, `dir:${single}`);
    const manifest = readFileSync(join(single, "manifest.json"));
    const digest = hash("sha256", manifest);
    renameSync(join(single, "manifest.json"), join(single, `${digest}.manifest.json`));
    cpSync(single, directory, { recursive: true });
    rmSync(single, { recursive: true });
    return {
      mediaType: "application/vnd.docker.distribution.manifest.v2+json",
      size: manifest.length,
      digest: `sha256:${digest}`,
      platform: { architecture, os: "linux" },
    };
  });
  const list = { schemaVersion: 2, mediaType: "application/vnd.docker.distribution.manifest.list.v2+json", manifests };
  writeFileSync(join(directory, "manifest.json"), JSON.stringify(list));
}
