// Our package names are not published, so a command that fetches them would run a stranger's code.

import { expect, test } from "vitest";
import { repository } from "./tree.ts";

const registryCommand = /\b(?:npx|(?:npm|pnpm|yarn) (?:i|install|add|exec|dlx))(?: [^\s`#]+)*? @?varve(?![\w-])/;

test("no page tells users to fetch our packages from a registry", () => {
  expect("npx varve server").toMatch(registryCommand);
  expect("npm install --save-dev @varve/testing").toMatch(registryCommand);
  const tree = repository();
  expect(tree.paths.filter((path) => path.endsWith(".md") && registryCommand.test(tree.read(path)))).toEqual([]);
});
