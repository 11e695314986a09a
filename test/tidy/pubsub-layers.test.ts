// Imports between the Pub/Sub gateway's subdirectories run one way. cycles.test.ts covers single files.

import { posix } from "node:path";
import { expect, test } from "vitest";
import { sourceOf } from "./source.ts";
import { planted, type Rule, repository, sources } from "./tree.ts";

const root = "packages/gateways/pubsub/src/";
/** The gateway's subdirectories. Each may import only from the directories before it. */
const layers = ["wire", "resources", "delivery", "push", "rest"];

function layerOf(path: string): number {
  return layers.findIndex((layer) => path.startsWith(`${root}${layer}/`));
}

const upwardImports: Rule = (tree) =>
  sources(tree)
    .filter((path) => path.startsWith(root) && path.includes("/", root.length))
    .flatMap((path) => {
      if (layerOf(path) < 0) return [`${path}: add its directory to the layers`];
      return sourceOf(tree.read(path))
        .imports.filter(({ specifier }) => layerOf(posix.join(posix.dirname(path), specifier)) > layerOf(path))
        .map(({ specifier }) => `${path}: ${specifier} is in a higher layer`);
    });

test("no subdirectory of the Pub/Sub gateway imports from a higher layer", () => {
  expect(upwardImports(repository())).toEqual([]);
});

test("a type import from a higher layer is reported", () => {
  const tree = planted({ [`${root}resources/a.ts`]: 'import type { B } from "../push/b.ts";' });
  expect(upwardImports(tree)).toEqual([`${root}resources/a.ts: ../push/b.ts is in a higher layer`]);
});
