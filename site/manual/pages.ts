// Collects the manual's pages and everything that they link to. A linked source file or directory
// becomes a page too, so the site needs no git host and shows the code that it was built from.

import { execFileSync } from "node:child_process";
import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";
import { join, posix, sep } from "node:path";
import { root } from "../paths.ts";
import { sourceOverview } from "../source.ts";
import { homePage, isDirectory, isImage, readSource, repositoryRoot, routeOf, titleOf } from "./routes.ts";

/** Longer source files are not highlighted, since that multiplies their size by about ten. */
const HIGHLIGHTED_LENGTH_MAX = 20_000;

/** Matches code, in which nothing is a link, or else the path of a relative link or link definition. */
const codeOrLink = /(`+)[\s\S]*?(?<!`)\1(?!`)|(?<=\]\(|^\[[^\]\n]+\]: )(?![a-z]+:)([^)#\s]+)/gm;

/** Returns the content of each page and image, by its route. */
export function manualFiles(): ReadonlyMap<string, string | Uint8Array> {
  const manual = globSync("docs/**/*.md", { cwd: root }).map((path) => path.replaceAll(sep, "/"));
  const reached = new Set([homePage, repositoryRoot, ...manual]);

  const withSiteLinks = (page: string) =>
    withIncludedExamples(readSource(page)).replaceAll(codeOrLink, (text, _ticks, link?: string) => {
      if (link === undefined) return text;
      const target = posix.join(posix.dirname(page), link);
      if (target.startsWith("..") || !existsSync(join(root, target)))
        throw new Error(`${page}: broken link to ${link}`);
      reached.add(target);
      return `./${posix.relative(posix.dirname(routeOf(page)), routeOf(target))}`;
    });

  const contentOf = (path: string) => {
    if (path === repositoryRoot) return sourceOverview();
    if (isDirectory(path)) return directoryPage(path);
    if (isImage(path)) return readFileSync(join(root, path));
    return path.endsWith(".md") ? withSiteLinks(path) : sourcePage(path);
  };

  const files = new Map<string, string | Uint8Array>();
  for (const path of reached) files.set(routeOf(path), contentOf(path));
  return files;
}

/** Replaces `<!-- example: PAGE -->` with that page's first TypeScript block, which the manual's tests run. */
function withIncludedExamples(markdown: string): string {
  return markdown.replaceAll(/^<!-- example: (\S+) -->$/gm, (_comment, page: string) => {
    const block = /^```ts\n.*?^```$/ms.exec(readSource(page));
    if (block === null) throw new Error(`${page} has no example to include`);
    return block[0];
  });
}

const unsearched = "---\nsearch: false\nprev: false\nnext: false\n---\n";

/** The names in a directory, without those that git ignores, which must not reach a published site. */
function sourceNamesIn(path: string): string[] {
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  const files = execFileSync("git", args, { cwd: join(root, path), encoding: "utf8" }).split("\0");
  const names = new Set(files.map((file) => file.split("/")[0]));
  return readdirSync(join(root, path)).filter((name) => names.has(name) && !name.startsWith("."));
}

function directoryPage(path: string): string {
  const names = sourceNamesIn(path);
  const isManual = path.startsWith("docs/");
  const rows = names.map((name) =>
    isManual && name.endsWith(".md") ? `- [${titleOf(posix.join(path, name))}](./${name})` : `- \`${name}\``,
  );
  const note = isManual ? "" : "These files are in a clone of Varve's repository.\n\n";
  return `${unsearched}# ${path}\n\n${note}${rows.join("\n")}\n`;
}

function sourcePage(path: string): string {
  const text = readSource(path);
  const language = text.length > HIGHLIGHTED_LENGTH_MAX ? undefined : /\.(ts|json|yaml|proto|sh)$/.exec(path)?.[1];
  const fence = "`".repeat(8);
  const note = `A copy of \`${path}\` from Varve's repository, made when this site was built.`;
  return `${unsearched}# ${posix.basename(path)}\n\n${note}\n\n${fence}${language ?? "text"}\n${text.trimEnd()}\n${fence}\n`;
}
