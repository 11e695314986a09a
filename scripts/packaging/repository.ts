// The address of Varve's repository, for the packages, the image, the chart and the site.

import { readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Reads `repository` from the package.json in `root`, in either of npm's forms: a URL, or an object with `url`.
 * @returns the address of the repository's web page, or undefined if its owner has not set the field.
 * @throws if the field holds no HTTPS address.
 */
export function repositoryUrl(root: string): string | undefined {
  const { repository } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
    repository?: string | { url?: string };
  };
  if (repository === undefined) return undefined;
  const text = typeof repository === "string" ? repository : (repository.url ?? "");
  const url = text.replace(/^git\+/, "").replace(/(?:\.git)?\/?$/, "");
  // A user name or token in the address would be published with it.
  if (!/^https:\/\/[\w.:-]+(?:\/[\w.~-]+)+$/.test(url))
    throw new Error('"repository" in package.json must have the form https://HOST/OWNER/NAME');
  return url;
}
