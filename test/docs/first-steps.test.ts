// The commands that install and start Varve mean the same in bash, zsh, PowerShell and cmd.

import { expect, test } from "vitest";
import { readPage } from "../support/examples.ts";

const pages = [
  "README.md",
  "docs/install.md",
  "docs/getting-started.md",
  "packages/client/README.md",
  "packages/integrations/nestjs/README.md",
  "packages/integrations/postgres/README.md",
  "packages/integrations/socket.io-adapter/README.md",
  "packages/replay/README.md",
  "packages/tools/testing/README.md",
];
const { version } = JSON.parse(readPage("package.json")) as { version: string };

test.each(pages)("the npm and node commands of %s use no shell syntax", (page) => {
  const commands = readPage(page).match(/^(?:npm|node) .*/gm)!;
  // PowerShell may drop a bare `--`, and neither cmd nor an interactive zsh knows `#` comments.
  expect(commands.filter((command) => /[^\w ./:=+-]| -- /.test(command))).toEqual([]);
});

test.each(pages)("%s names the tarballs of this version", (page) => {
  const tarballs = readPage(page).match(/\S+\.tgz/g)!;
  expect(tarballs.filter((name) => !name.endsWith(`-${version}.tgz`))).toEqual([]);
});
