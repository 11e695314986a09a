// Maps the repository's paths to the site's.

import { readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { root } from "../paths.ts";

export const homePage = "site/home.md";
export const indexPage = "docs/README.md";
export const repositoryRoot = "./";

export const readSource = (path: string): string => readFileSync(join(root, path), "utf8");
export const isImage = (path: string): boolean => /\.(png|svg)$/.test(path);
export const isDirectory = (path: string): boolean =>
  statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory() ?? false;

export function titleOf(page: string): string {
  return /^# (.+)/m.exec(readSource(page))?.[1]?.replaceAll("`", "") ?? posix.basename(page);
}

/** The site's file that shows a repository path. What lies outside the manual goes below `repository/`. */
export function routeOf(path: string): string {
  if (path === homePage) return "index.md";
  if (path === indexPage) return "manual.md";
  if (path === repositoryRoot) return "source.md";
  // VitePress and many hosts skip names that start with a dot.
  const route = path.startsWith("docs/") ? path.slice("docs/".length) : `repository/${path}`.replaceAll("/.", "/dot-");
  if (isDirectory(path)) return posix.join(route, "index.md");
  return path.endsWith(".md") || isImage(path) ? route : `${route.replaceAll(".", "-")}.md`;
}
