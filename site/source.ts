// What the site was built from: the version, the commit and the repository.

import { execFileSync } from "node:child_process";
import { repositoryUrl } from "../scripts/packaging/repository.ts";
import { readSource } from "./manual/routes.ts";
import { root } from "./paths.ts";

export const { version } = JSON.parse(readSource("package.json")) as { version: string };

/** The page that a link to the repository's root leads to. */
export function sourceOverview(): string {
  const commit = execFileSync("git", ["rev-parse", "HEAD"], { cwd: root, encoding: "utf8" }).trim();
  const url = repositoryUrl(root);
  const address =
    url === undefined
      ? "It was built in a clone whose `package.json` names no `repository`, so ask its publisher for the address."
      : `The source is at <${url}>. The manual's commands expect a clone beside your project:\n\n` +
        `\`\`\`sh\ngit clone ${url} varve\n\`\`\``;
  return `# Source\n\nThis site describes Varve ${version}, at commit \`${commit.slice(0, 12)}\`.\n\n${address}\n`;
}
