// Chooses the slow tests and seeds for a set of changed files.
//
// The choice is by directory. Imports would not narrow it, since most tests load most of the source.

import { basename } from "node:path";
import { packageOf } from "../tidy/tree.ts";
import { fastStage } from "./stages.ts";
import { filesAbout } from "./tiers.ts";
import { allItems, type Item } from "./work.ts";

const scenarios = "test/sim/scenarios/";
const endToEnd = "test/integration/e2e/";

/**
 * The tests outside a directory that exercise its code. Each is a prefix of a test file's path or of a sample's name.
 * A package needs no row for its own tests, nor for the tests and seeds that are named after it.
 */
export const testsOfDirectory: Readonly<Record<string, readonly string[]>> = {
  "packages/base/": ["sim seeds", endToEnd],
  "packages/base/model/": ["test/integration/chart-files", "test/integration/limits-page"],
  "packages/base/sim/": [scenarios],
  "packages/storage/": ["sim seeds", "sim tiered", scenarios],
  "packages/cluster/": ["sim clusters", scenarios],
  "packages/cluster/coordinators/": ["sim delivery", endToEnd],
  "packages/cluster/metadata/": ["packages/controller/test/"],
  "packages/cluster/partition/": ["packages/broker/test/"],
  "packages/cluster/raft/": ["packages/controller/test/"],
  "packages/controller/": ["sim clusters", scenarios],
  "packages/broker/": ["sim clusters", "sim delivery", scenarios, endToEnd],
  "packages/transports/grpc/": ["sim clusters", "test/integration/bad-input/", endToEnd],
  "packages/transports/listener/": ["test/integration/protocols/"],
  "packages/transports/security/": ["sim secure", "test/integration/protocols/"],
  "packages/client/": [
    "sim seeds",
    "sim delivery",
    "sim state",
    scenarios,
    endToEnd,
    "test/integration/state/",
    "test/docs/",
  ],
  "packages/gateways/": ["test/integration/protocols/"],
  "packages/gateways/core/": ["sim mqtt", "sim amqp", "sim queues", "packages/gateways/"],
  "packages/gateways/exchanges/": ["sim amqp", "sim queues", "packages/gateways/amqp"],
  "packages/gateways/amqp/": ["sim queues"],
  "packages/gateways/pubsub/": ["sim queues"],
  "packages/gateways/pulsar/": ["sim queues"],
  "packages/gateways/sqs/": ["sim queues"],
  "packages/gateways/stomp/": ["sim queues"],
  "packages/gateways/rest-api/": ["packages/gateways/http/test/"],
  "packages/server/": ["sim seeds", scenarios, "test/integration/cli/"],
  "packages/tools/local-cluster/": ["test/integration/cli/"],
  "packages/tools/testing/": [endToEnd],
  "deploy/": ["test/integration/chart-files", "test/integration/deploy"],
  "docs/": ["test/docs/", "test/integration/limits-page"],
  "README.md": ["test/docs/"],
  "proto/": ["packages/base/proto/test/"],
  "test/sim/": ["sim ", "test/sim/"],
};

/** The packages among the `changed` paths, by directory. */
export function packagesOf(changed: readonly string[]): readonly string[] {
  const directories = changed.flatMap((path) => packageOf(path) ?? []);
  return [...new Set(directories.filter((directory) => directory.startsWith("packages/")))].sort();
}

/** Leaves out the fast tier, which always runs, and the tests that need other programs than Node. */
export function itemsAffectedBy(changed: readonly string[]): readonly Item[] {
  if (changed.length === 0) return [];
  const packages = packagesOf(changed);
  const named = new Set([...changed, ...packages.flatMap((directory) => filesAbout(basename(directory)))]);
  const prefixes = [
    ...packages.flatMap((directory) => [`${directory}/test/`, `sim ${basename(directory)}`]),
    ...Object.entries(testsOfDirectory).flatMap(([directory, tests]) =>
      changed.some((path) => path.startsWith(directory)) ? tests : [],
    ),
  ];
  // Any change can break the rules that span the project.
  const isAffected = ({ name, stage }: Item) =>
    named.has(name) || prefixes.some((prefix) => name.startsWith(prefix)) || stage.name === "lint";
  return allItems().filter((item) => item.stage !== fastStage && item.stage.load !== "processes" && isAffected(item));
}
