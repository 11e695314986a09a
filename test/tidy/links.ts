// Finds broken relative links and anchors in Markdown files.

import { posix } from "node:path";
import { isFixture, type Rule, type Tree } from "./tree.ts";

function pages(tree: Tree): readonly string[] {
  return tree.paths.filter((path) => path.endsWith(".md") && !isFixture(path));
}

/** Blanks out code blocks and code spans, preserving line numbers. */
function prose(text: string): readonly string[] {
  let fence: string | undefined;
  return text.split("\n").map((line) => {
    const mark = /^\s*(`{3,}|~{3,})/.exec(line)?.[1];
    if (fence === undefined && mark === undefined) return line.replaceAll(/`[^`]*`/g, "``");
    if (fence === undefined) fence = mark;
    else if (mark?.startsWith(fence)) fence = undefined;
    return "";
  });
}

/** The anchors of a page, made from its headings as GitHub does. */
function anchorsOf(text: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  let isCode = false;
  for (const line of text.split("\n")) {
    if (/^\s*(```|~~~)/.test(line)) isCode = !isCode;
    const heading = isCode ? undefined : /^#{1,6}\s+(.*?)\s*#*$/.exec(line)?.[1];
    if (heading === undefined) continue;
    const words = heading.replaceAll(/\[([^\]]*)\]\([^)]*\)/g, "$1").toLowerCase();
    const slug = words.replaceAll(/[^\p{L}\p{N}\s_-]/gu, "").replaceAll(/\s/g, "-");
    let anchor = slug;
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${slug}-${repeat}`;
    anchors.add(anchor);
  }
  return anchors;
}

function exists(tree: Tree, path: string): boolean {
  const directory = path.replace(/\/$/, "");
  return directory === "." || tree.has(directory) || tree.paths.some((other) => other.startsWith(`${directory}/`));
}

function linkProblem(tree: Tree, page: string, target: string): string | undefined {
  if (/^[a-z][a-z0-9+.-]*:/i.test(target)) return undefined;
  const [path, anchor] = target.split("#") as [string, string?];
  const file =
    path === "" ? page : posix.normalize(path.startsWith("/") ? path.slice(1) : posix.join(posix.dirname(page), path));
  if (!exists(tree, file)) return `"${target}" is broken: there is no ${file}`;
  if (anchor === undefined || !file.endsWith(".md")) return undefined;
  return anchorsOf(tree.read(file)).has(anchor)
    ? undefined
    : `"${target}" is broken: ${file} has no heading for #${anchor}`;
}

/** Every relative link must point to an existing file, directory or heading. */
export const linksResolve: Rule = (tree) =>
  pages(tree).flatMap((page) =>
    prose(tree.read(page)).flatMap((line, at) => {
      const targets = [
        ...line.matchAll(/\]\(\s*<?([^)\s>]+)>?[^)]*\)/g),
        ...line.matchAll(/^\s*\[[^\]]+\]:\s*<?(\S+?)>?\s*$/g),
      ];
      return targets.flatMap((match) => {
        const problem = linkProblem(tree, page, match[1]!);
        return problem === undefined ? [] : [`${page}:${at + 1}: ${problem}`];
      });
    }),
  );
