// Chooses the slow tests, the seeds and the parts of CI for a set of changed files.
//
// Changed source counts by its directory: imports would not narrow the choice, since most tests load most of the
// source. Changed test code selects the tests that import it.

import { basename } from "node:path";
import { packageOf } from "../tidy/tree.ts";
import { parts } from "./parts.ts";
import type { Part } from "./stage.ts";
import { fastStage } from "./stages.ts";
import { filesAbout, usesTestCode } from "./tiers.ts";
import { allItems, type Item } from "./work.ts";

const scenarios = "test/sim/scenarios/";
const isolation = "test/sim/scenarios/isolation";
const endToEnd = "test/integration/e2e/";
const backupTests = "packages/backup/test/";
const mirrorTests = "packages/mirror/test/";

/**
 * The tests outside a directory that exercise its code. Each is a prefix of a test file's path or of a sample's name.
 * A package's tests should add up to at most 850 CPU seconds in times.tsv, for a check of 10 minutes on two cores.
 * A package needs no row for its own tests, nor for the tests and seeds that are named after it.
 */
export const testsOfDirectory: Readonly<Record<string, readonly string[]>> = {
  "packages/base/": ["sim seeds", endToEnd],
  "packages/base/model/": ["test/integration/chart-files", "test/integration/limits-page"],
  "packages/base/sim/": [scenarios],
  "packages/storage/": ["sim seeds", "sim tiered", scenarios],
  "packages/cluster/": ["sim clusters", scenarios],
  "packages/cluster/coordinators/": ["sim delivery"],
  "packages/cluster/metadata/": ["packages/controller/test/"],
  "packages/cluster/partition/": ["packages/broker/test/"],
  "packages/cluster/raft/": ["packages/controller/test/"],
  "packages/controller/": ["sim clusters", "sim gray", scenarios],
  "packages/broker/": ["sim clusters", "sim delivery", scenarios],
  "packages/broker/src/backup/": [backupTests],
  "packages/broker/src/log-copy.ts": [backupTests, mirrorTests],
  "packages/broker/src/mirror/": [mirrorTests],
  "packages/broker/src/transactions/commit-holds.ts": [backupTests],
  "packages/transports/grpc/": ["sim clusters", "test/integration/bad-input/", endToEnd],
  "packages/transports/listener/": ["test/integration/protocols/"],
  "packages/transports/security/": ["sim secure", "test/integration/protocols/", isolation],
  "packages/client/": ["sim delivery", "sim state", scenarios, endToEnd, "test/integration/state/", "test/docs/"],
  "packages/gateways/": ["test/integration/protocols/", isolation],
  "packages/gateways/core/": ["sim mqtt", "sim amqp", "sim queues", "packages/gateways/"],
  "packages/gateways/exchanges/": ["sim amqp", "sim queues", "packages/gateways/amqp"],
  "packages/gateways/amqp/": ["sim queues"],
  "packages/gateways/pubsub/": ["sim queues"],
  "packages/gateways/pulsar/": ["sim queues"],
  "packages/gateways/sqs/": ["sim queues"],
  "packages/gateways/stomp/": ["sim queues"],
  "packages/gateways/rest-api/": ["packages/gateways/http/test/"],
  "packages/backup/": ["sim product"],
  "packages/mirror/": ["sim product"],
  "packages/server/": ["sim seeds", scenarios, "test/integration/cli/"],
  "packages/tools/local-cluster/": ["test/integration/cli/"],
  "packages/tools/testing/": [endToEnd],
  "deploy/": ["test/integration/chart-files", "test/integration/deploy"],
  "docs/": ["test/docs/", "test/integration/limits-page"],
  "README.md": ["test/docs/"],
  "proto/": ["packages/base/proto/test/"],
  "test/runner/seeds.ts": ["sim "],
  "test/support/workload/": ["sim seeds", "sim clusters"],
  "test/sim/": ["sim ", "test/sim/"],
};

/** The packages among the `changed` paths, by directory. */
export function packagesOf(changed: readonly string[]): readonly string[] {
  const directories = changed.flatMap((path) => packageOf(path) ?? []);
  return [...new Set(directories.filter((directory) => directory.startsWith("packages/")))].sort();
}

/** The slow tests and seeds that `npm run check` runs after `npm test`. Tests of real processes are left to CI. */
export function itemsAffectedBy(changed: readonly string[]): readonly Item[] {
  if (changed.length === 0) return [];
  const packages = packagesOf(changed);
  const named = new Set(packages.flatMap((directory) => filesAbout(basename(directory))));
  const prefixes = [
    ...packages.flatMap((directory) => [`${directory}/test/`, `sim ${basename(directory)}`]),
    ...Object.entries(testsOfDirectory).flatMap(([directory, tests]) =>
      changed.some((path) => path.startsWith(directory)) ? tests : [],
    ),
  ];
  const files = new Set(changed);
  const isAffected = (item: Item) =>
    // Any change can break the rules that span the project.
    item.stage.name === "lint" ||
    named.has(item.name) ||
    prefixes.some((prefix) => item.name.startsWith(prefix)) ||
    usesTestCode(entryOf(item), files);
  return allItems().filter((item) => item.stage !== fastStage && item.stage.load !== "processes" && isAffected(item));
}

/** The parts of `.ci/run full` that own one of the `changed` paths, or whose tests import one. */
export function partsAffectedBy(changed: readonly string[]): readonly Part[] {
  const [items, files] = [allItems(), new Set(changed)];
  return parts.filter(
    (part) =>
      part.paths.some((prefix) => changed.some((path) => path.startsWith(prefix))) ||
      items.some((item) => item.stage === part && usesTestCode(entryOf(item), files)),
  );
}

/** As many of the parts as take `seconds` in all, shortest first. */
export function partsWithin(
  candidates: readonly Part[],
  seconds: number,
  secondsOf: (part: Part) => number,
): readonly Part[] {
  let left = seconds;
  return candidates
    .toSorted((one, other) => secondsOf(one) - secondsOf(other))
    .filter((part) => {
      left -= secondsOf(part);
      return left >= 0;
    });
}

/** The path of a test file, or of a program's script. */
function entryOf({ name, program }: Item): string {
  return program?.args[0] ?? name;
}
