// `npm test [-- NAME …]`: runs the fast tier, or else what the names select: tiers, stages or programs
// of stages.ts, and every test file about a package or protocol.

import { runItems, tallyOf } from "./run-items.ts";
import { finish } from "./run-program.ts";
import { filesAbout } from "./tiers.ts";
import { allItems, fileItem, type Item } from "./work.ts";

const namesOf = ({ stage, name, program }: Item) => [
  stage.tier,
  stage.name,
  name.endsWith(".test.ts") ? undefined : name,
  program?.group,
];

const items = allItems();
const known = new Set(items.flatMap(namesOf).filter((name) => name !== undefined));

function itemsNamed(name: string): readonly Item[] {
  if (known.has(name)) return items.filter((item) => namesOf(item).includes(name));
  return [...filesAbout(name).map(fileItem), ...items.filter((item) => `${item.name} `.startsWith(`sim ${name} `))];
}

const requested = process.argv.length > 2 ? process.argv.slice(2) : ["fast"];
const unknown = requested.filter((name) => itemsNamed(name).length === 0);
if (unknown.length > 0) {
  const choices = `a package or protocol, such as raft or mqtt, or one of ${[...known].join(", ")}`;
  console.error(`npm test: unknown name ${unknown.join(", ")}; name ${choices}`);
  process.exit(2);
}

const selected = new Map(requested.flatMap(itemsNamed).map((item) => [item.name, item]));
finish(tallyOf(await runItems([...selected.values()])));
