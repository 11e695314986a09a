// Finds broken relative links and anchors in Markdown files.

import { posix } from "node:path";
import { isFixture, type Rule, type Tree } from "./tree.ts";

function pages(tree: Tree): readonly string[] {
  return tree.paths.filter((path) => path.endsWith(".md") && !isFixture(path));
}

/** The lines of a page with code blocks emptied and code spans blanked: what is left is prose, line numbers kept. */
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

function isThere(tree: Tree, path: string): boolean {
  const folder = path.replace(/\/$/, "");
  return folder === "." || tree.has(folder) || tree.paths.some((other) => other.startsWith(`${folder}/`));
}

function linkProblem(tree: Tree, page: string, target: string): string | undefined {
  if (/^[a-z][a-z0-9+.-]*:/i.test(target)) return undefined;
  const [path, anchor] = target.split("#") as [string, string?];
  const file = path === "" ? page : posix.normalize(path.startsWith("/") ? path.slice(1) : posix.join(posix.dirname(page), path));
  if (!isThere(tree, file)) return `"${target}" leads nowhere: there is no ${file}`;
  if (anchor === undefined || !file.endsWith(".md")) return undefined;
  return anchorsOf(tree.read(file)).has(anchor) ? undefined : `"${target}" leads nowhere: ${file} has no heading for #${anchor}`;
}

/** Links inside the repository lead to a file, a folder or a heading that is there. */
export const linksLeadSomewhere: Rule = (tree) =>
  pages(tree).flatMap((page) =>
    prose(tree.read(page)).flatMap((line, at) => {
      const targets = [...line.matchAll(/\]\(\s*<?([^)\s>]+)>?[^)]*\)/g), ...line.matchAll(/^\s*\[[^\]]+\]:\s*<?(\S+?)>?\s*$/g)];
      return targets.flatMap((match) => {
        const problem = linkProblem(tree, page, match[1]!);
        return problem === undefined ? [] : [`${page}:${at + 1}: ${problem}`];
      });
    }),
  );
