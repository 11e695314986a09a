// How each file of a release is looked up in its registry, and uploaded to it.

import { hash } from "node:crypto";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ReleaseError, run, runShown } from "./commands.ts";
import { pathOf, type Release, sha256Of } from "./directory.ts";
import { writeImageList } from "./image-list.ts";

export interface Upload {
  /** The name and version in the registry. */
  readonly name: string;
  /** The digest of the local file's contents, in the form that the registry reports. */
  readonly digest: string;
  /** Returns undefined if the registry lacks this version. */
  publishedDigest(): string | undefined;
  publish(): void;
}

interface OciManifest {
  readonly config?: { readonly digest: string };
  readonly layers?: readonly { readonly digest: string }[];
  /** Only in a manifest list: the image of each architecture. */
  readonly manifests?: readonly { readonly digest: string }[];
}

/** Only a registry's own "not found" means that a version is absent. After any other failure, it may exist. */
function lookUp(notFound: RegExp, command: string, ...args: readonly string[]): string | undefined {
  try {
    return run(command, ...args) || undefined;
  } catch (error) {
    if (error instanceof ReleaseError && notFound.test(error.message)) return undefined;
    throw error;
  }
}

export function npmUploads({ version, packages }: Release, registry: string): readonly Upload[] {
  // A scope's registry in an .npmrc would override --registry, and `npm run -s` would hide the error codes.
  const flags = [`--registry=${registry}`, `--@varve:registry=${registry}`, "--loglevel=warn"];
  return packages.map(({ name, file }) => ({
    name: `${name}@${version}`,
    digest: `sha512-${hash("sha512", readFileSync(pathOf(file)), "base64")}`,
    publishedDigest: () => lookUp(/\bcode E404\b/, "npm", "view", `${name}@${version}`, "dist.integrity", ...flags),
    publish: () => runShown("npm", "publish", pathOf(file), "--access=public", ...flags),
  }));
}

/** @param prefix `HOST/PATH` of an OCI registry. Only one on loopback is reached without TLS. */
export function ociUploads({ version, images, chartFile }: Release, prefix: string): readonly Upload[] {
  const needsTls = !/^(?:127\.0\.0\.1|localhost)(?::\d+)?(?:\/|$)/.test(prefix);
  const [image, chart] = [`${prefix}/varve:${version}`, `${prefix}/charts/varve:${version}`];
  const digestAt = (location: string, pick: (manifest: OciManifest) => string | undefined) => {
    const args = ["inspect", "--raw", `--tls-verify=${needsTls}`, location];
    // Harbor says "artifact … not found" or "repository … not found", where the specification has the other two.
    const text = lookUp(/(?:manifest|name) unknown|(?:artifact|repository) \S+ not found/, "skopeo", ...args);
    return text && (pick(JSON.parse(text) as OciManifest) ?? "another kind of manifest");
  };
  // An upload compresses the layers, so only the image's configuration keeps its digest.
  const configDigest = ({ config }: OciManifest) => config?.digest;
  const listedDigests = ({ manifests }: OciManifest) =>
    manifests?.map(({ digest }) => digestAt(`docker://${prefix}/varve@${digest}`, configDigest)).join();
  return [
    {
      name: image,
      digest: images.map(({ file }) => digestAt(`docker-archive:${pathOf(file)}`, configDigest)).join(),
      publishedDigest: () => digestAt(`docker://${image}`, listedDigests),
      publish() {
        using list = mkdtempDisposableSync(join(tmpdir(), "varve-images-"));
        writeImageList(images, list.path);
        runShown("skopeo", "copy", "--all", `--dest-tls-verify=${needsTls}`, `dir:${list.path}`, `docker://${image}`);
      },
    },
    {
      name: chart,
      digest: `sha256:${sha256Of(chartFile)}`,
      publishedDigest: () => digestAt(`docker://${chart}`, ({ layers }) => layers?.[0]?.digest),
      publish: () => runShown("helm", "push", pathOf(chartFile), `oci://${prefix}/charts`, `--plain-http=${!needsTls}`),
    },
  ];
}
