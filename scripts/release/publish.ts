// `npm run release:publish`: uploads a built release. A repeat uploads only what the registries lack.

import { parseArgs } from "node:util";
import { ReleaseError, run, runScript } from "./commands.ts";
import { readVerifiedRelease } from "./directory.ts";
import { npmUploads, ociUploads } from "./uploads.ts";

runScript("npm run release:publish -- --npm URL --oci HOST/PATH", () => {
  const { npm = "", oci = "" } = parseArgs({ options: { npm: { type: "string" }, oci: { type: "string" } } }).values;
  // There are no default registries, since an upload cannot be undone. Without a host, skopeo would choose Docker Hub.
  if (!/^https?:\/\//.test(npm) || !URL.canParse(npm)) throw new ReleaseError("--npm must be an npm registry's URL");
  if (!/^[\w-]+[.:][\w.:-]+(?:\/[a-z0-9._-]+)*$/.test(oci))
    throw new ReleaseError("--oci must be a registry's host and a lowercase path, such as registry.example.com/team");
  const release = readVerifiedRelease();
  if (release.commit !== run("git", "rev-parse", "HEAD"))
    throw new ReleaseError(`the release was built from ${release.commit}; check out that commit, or build again`);

  // All lookups precede the first upload, so that a version never mixes the files of two builds.
  const missing = [...ociUploads(release, oci), ...npmUploads(release, npm)].filter((upload) => {
    const published = upload.publishedDigest();
    if (published === undefined) return true;
    if (published !== upload.digest)
      throw new ReleaseError(`${upload.name} exists with other contents; publish that build's files, or a new version`);
    console.log(`already published: ${upload.name}`);
    return false;
  });
  for (const upload of missing) {
    upload.publish();
    console.log(`published: ${upload.name}`);
  }
});
