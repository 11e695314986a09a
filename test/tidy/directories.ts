// Checks that imports between the directories of each package's source run one way. Type imports and lazy imports count.

import { getOrInsertComputed } from "../support/get-or-insert.ts";
import { cyclesIn, importedBy } from "./cycles.ts";
import { partOf, sources, type Tree } from "./tree.ts";

/**
 * The directories whose entries still import each other, with the number of entries in cycles. This table only shrinks:
 * the test fails for a number that is too high, and no row may be added or raised.
 */
export const knownCycles: Readonly<Record<string, number>> = {
  "packages/base/schemas/src": 3,
  "packages/cluster/coordinators/src/queues": 2,
  "packages/gateways/amqp/src/v10": 2,
  "packages/gateways/console/src/page": 16,
  "packages/gateways/exchanges/src": 7,
  "packages/gateways/exchanges/src/topology": 4,
  "packages/gateways/http/src": 3,
  "packages/gateways/mqtt/src": 3,
  "packages/gateways/pubsub/src": 5,
  "packages/gateways/pulsar/src": 4,
  "packages/gateways/sqs/src": 7,
  "packages/transports/kafka/src": 2,
  "packages/transports/kafka/src/handlers": 5,
  "packages/transports/security/src": 3,
};

/** The directories whose subdirectories have a fixed order, lowest first. Any other order is free if it has no cycle. */
const layers: Readonly<Record<string, readonly string[]>> = {
  // `state` is above the facade because its public functions take a `Varve`.
  "packages/client/src": ["base/", "connection/", "log/", "jobs/", "facade/", "state/"],
  "packages/gateways/pubsub/src": ["wire/", "resources/", "delivery/", "push/", "rest/"],
};

/** Below this path, the files of a directory count as one entry, so that no subdirectory lies between two of them. */
const filesCountAsOne = "packages/client/src";

/** The imports between the entries of one directory. An entry is a file's name, or a subdirectory's with a slash. */
type Graph = Map<string, Set<string>>;

/** Each import belongs to the graph of the deepest directory that holds both files. */
function graphsOf(tree: Tree): Map<string, Graph> {
  const graphs = new Map<string, Graph>();
  for (const path of sources(tree).filter((path) => partOf(path) === "src")) {
    for (const target of importedBy(tree, path)) {
      const [from, to] = [path.split("/"), target.split("/")];
      const depth = from.findIndex((name, at) => name !== to[at]);
      const directory = from.slice(0, depth).join("/");
      const entryOf = (names: readonly string[]) => {
        if (depth < names.length - 1) return `${names[depth]}/`;
        return directory.startsWith(filesCountAsOne) ? "./" : names[depth]!;
      };
      const graph = getOrInsertComputed(graphs, directory, (): Graph => new Map());
      if (entryOf(from) !== entryOf(to)) getOrInsertComputed(graph, entryOf(from), () => new Set()).add(entryOf(to));
    }
  }
  return graphs;
}

function isInCycle(graph: Graph, entry: string): boolean {
  const reached = new Set(graph.get(entry));
  for (const next of reached) for (const target of graph.get(next) ?? []) reached.add(target);
  return reached.has(entry);
}

function cycleProblems(directory: string, graph: Graph, allowed: number): string[] {
  const count = [...graph.keys()].filter((entry) => isInCycle(graph, entry)).length;
  if (count < allowed) return [`${directory}: only ${count} entries are still in cycles; lower its row of knownCycles`];
  if (count === allowed) return [];
  return cyclesIn(graph.keys(), (entry) => graph.get(entry) ?? []).map(
    (cycle) =>
      `${directory}: ${cycle} is a cycle, of ${count} entries in cycles where ${allowed} are known; move what these share into the lowest of them`,
  );
}

function layerProblems(directory: string, graph: Graph): string[] {
  const order = layers[directory];
  if (order === undefined) return [];
  const isSubdirectory = (entry: string) => entry.endsWith("/") && entry !== "./";
  return [...graph].flatMap(([entry, targets]) => {
    const unplaced = [entry, ...targets].find((name) => isSubdirectory(name) && !order.includes(name));
    if (unplaced !== undefined) return [`${directory}: ${unplaced} is in no layer; add it to test/tidy/directories.ts`];
    return [...targets]
      .filter((target) => isSubdirectory(entry) && order.indexOf(target) > order.indexOf(entry))
      .map((target) => `${directory}: ${entry} imports from ${target}, a higher layer; move what both need down`);
  });
}

/** In each directory of a package's source, the files and subdirectories can be ordered so that imports only go down. */
export function directoryImportsRunOneWay(tree: Tree, allowed: Readonly<Record<string, number>> = {}): string[] {
  const graphs = graphsOf(tree);
  return [...new Set([...graphs.keys(), ...Object.keys(allowed)])].flatMap((directory) => {
    const graph = graphs.get(directory) ?? new Map();
    return [...cycleProblems(directory, graph, allowed[directory] ?? 0), ...layerProblems(directory, graph)];
  });
}
