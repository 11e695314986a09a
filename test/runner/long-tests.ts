// The long files of the slow tier that only parts of `.ci/run full` run. `npm run check` selects them like any slow test.
// List a file here only if another test of its feature stays in every run.

const matching = (paths: readonly string[]) => new RegExp(`^(${paths.map(RegExp.escape).join("|")})\\.test\\.ts$`);

export const longTests: RegExp = matching([
  "packages/gateways/exchanges/test/scenarios/dead-letters",
  "packages/gateways/exchanges/test/scenarios/holds",
  "packages/gateways/exchanges/test/scenarios/successors",
  "packages/gateways/mqtt/test/scenarios/backlog",
  "packages/gateways/mqtt/test/scenarios/disk-limits",
  "packages/gateways/sqs/test/scenarios/sns-outbox",
  "packages/mirror/test/scenarios/catching-up",
  "packages/mirror/test/scenarios/discarded-output",
  "packages/mirror/test/scenarios/reused-job-offsets",
  "packages/mirror/test/scenarios/stale-copies",
  "packages/replay/test/resume",
  "packages/storage/log/test/histories",
  "packages/storage/log/test/segments/bit-flips",
  "packages/storage/log/test/segments/model",
  "test/integration/bad-input/frames",
  "test/integration/cli/commands",
  "test/integration/cli/replay",
  "test/integration/state/redrives",
  "test/integration/state/same-results",
  "test/integration/state/windows",
  "test/sim/seed",
]);

export const longScenarios: RegExp = matching([
  "test/sim/scenarios/balancing",
  "test/sim/scenarios/cluster-crashes",
  "test/sim/scenarios/dead-letter-crashes",
  "test/sim/scenarios/demotions",
  "test/sim/scenarios/hung-node",
  "test/sim/scenarios/memory-budget",
  "test/sim/scenarios/queue-deploys",
  "test/sim/scenarios/safe-restarts",
  "test/sim/scenarios/stale-view",
  "test/sim/scenarios/tiered-backups",
  "test/sim/scenarios/transient-disk-errors",
  "test/sim/scenarios/wrong-clocks",
]);
