// Builds the site: collects its Markdown, runs VitePress, and checks the result.

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { build } from "vitepress";
import { compileDeclarations } from "./api/declarations.ts";
import { collectEntries } from "./api/entries.ts";
import { readExamples } from "./api/examples.ts";
import { apiPages } from "./api/pages.ts";
import { brokenLinks } from "./broken-links.ts";
import { manualFiles } from "./manual/pages.ts";
import { outputDirectory, pagesDirectory, root, siteDirectory, writeFile } from "./paths.ts";

/** The images that the theme refers to by a fixed URL. The site and the console share one logo. */
const publicImages = {
  "logo.svg": "packages/gateways/console/src/page/icon.svg",
  "hero.png": "docs/console.png",
};

/**
 * @param base the URL path at which the site will be served.
 * @returns a line for each broken link, and for each fault in a page or an example.
 */
export async function buildSite(base: string): Promise<readonly string[]> {
  const examples = readExamples();
  const { program, errors } = await compileDeclarations(examples);
  if (errors.length > 0) return errors;

  rmSync(pagesDirectory, { recursive: true, force: true });
  try {
    for (const [path, content] of [...manualFiles(), ...apiPages(collectEntries(program), examples)])
      writeFile(join(pagesDirectory, path), content);
  } catch (error) {
    return [(error as Error).message];
  }
  for (const [name, path] of Object.entries(publicImages))
    writeFile(join(pagesDirectory, "public", name), readFileSync(join(root, path)));
  writeFile(join(pagesDirectory, "public/base.txt"), base);

  try {
    await build(siteDirectory, { base });
  } catch (error) {
    // Printed whole, Vite's error buries its message under a list of all files.
    return [String((error as Error).stack)];
  }
  return brokenLinks(outputDirectory, base);
}
