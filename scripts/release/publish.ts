// `npm run release:publish`: uploads a built release. A repeat uploads only what the registries lack.

import { parseArgs } from "node:util";
import { checkOciPrefix } from "./checks.ts";
import { ReleaseError, run, runScript } from "./commands.ts";
import { readVerifiedRelease } from "./directory.ts";
import { npmUploads, ociUploads } from "./uploads.ts";

runScript("npm run release:publish -- [--npm URL] [--oci HOST/PATH]", () => {
  const { npm, oci } = parseArgs({ options: { npm: { type: "string" }, oci: { type: "string" } } }).values;
  // There are no default registries, since an upload cannot be undone.
  if (npm === undefined && oci === undefined) throw new ReleaseError("name a registry with --npm, --oci or both");
  if (npm !== undefined && (!/^https?:\/\//.test(npm) || !URL.canParse(npm)))
    throw new ReleaseError("--npm must be an npm registry's URL");
  if (oci !== undefined) checkOciPrefix(oci);
  const release = readVerifiedRelease();
  if (release.commit !== run("git", "rev-parse", "HEAD"))
    throw new ReleaseError(`the release was built from ${release.commit}; check out that commit, or build again`);
  if (oci !== undefined && oci !== release.oci) {
    const advice = `build with npm run release -- --oci ${oci}`;
    if (release.oci !== undefined) throw new ReleaseError(`the chart names an image in ${release.oci}; ${advice}`);
    console.error(
      `release: the chart names no image, so its users must set image.repository; to avoid that, ${advice}`,
    );
  }

  // The packages go first, so that a rejected npm login leaves nothing published.
  const uploads = [
    ...(npm === undefined ? [] : npmUploads(release, npm)),
    ...(oci === undefined ? [] : ociUploads(release, oci)),
  ];
  // All lookups precede the first upload, so that a version never mixes the files of two builds.
  const missing = uploads.filter((upload) => {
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
