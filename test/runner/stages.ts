// The stages of a test run: which files and programs each holds, and how long it may take.

import { packageDirectories } from "../../scripts/workspace.mjs";
import { churnProgram } from "../system/ageing/churn/program.ts";
import { whyNoEngine } from "../system/compose/compose-engine.ts";
import { grayFailurePrograms, moreGrayFailurePrograms } from "../system/gray-failures/programs.ts";
import { fileSystemPrograms } from "./file-systems.ts";
import { longScenarios, longTests } from "./long-tests.ts";
import { type Program, vitestProgram } from "./run-program.ts";
import { firstSeeds, laterSeeds, type SeedSample } from "./seeds.ts";
import { fileStyleCheck, projectStyleCheck } from "./style-checks.ts";
import { type Tier, tierOf } from "./tiers.ts";
import { typeChecks } from "./type-checks.ts";

/** How a stage's tests use the machine. queue.ts decides from it how many run at once. */
export type Load =
  /** Starts servers and clients as processes, and often waits for their timeouts. */
  | "processes"
  /** Runs in one process, but may depend on real timers. */
  | "real-time"
  /** Runs on simulated time, so its result does not depend on the CPU time that it gets. */
  | "simulated";

export interface Stage {
  readonly name: string;
  readonly tier: Tier;
  readonly load: Load;
  /** The limit for the summed seconds of the stage's jobs. A stage that exceeds it is named, but does not fail. */
  readonly budgetSeconds: number;
  /** Matches the stage's test files among those of its tier. See `stageOf` for files that match several stages. */
  readonly files?: RegExp;
  /** A stage has either samples of seeds or test files. */
  readonly samples?: readonly SeedSample[];
  readonly programs?: readonly Program[];
}

/** A stage of `.ci/run full`. A plain `.ci/run` includes it only if one of its paths has changed. */
export interface Part extends Stage {
  /** Prefixes of the paths that belong to the part, besides its tests and the test code that they import. */
  readonly paths: readonly string[];
  /** What `.ci/run` must install or start for this part, beyond what all stages get. */
  readonly tools?: readonly (
    | "containers"
    | "kubernetes"
    | "namespaces"
    | "platforms"
    | "proxies"
    | "registries"
    | "terraform"
  )[];
}

/** The wall-clock limit of `.ci/run` without arguments. It leaves 2 of CI's 30 minutes free. */
export const ciBudgetSeconds = 28 * 60;

const brokerSeed = ["test/sim/main.ts", "--first-seed", "22"];
const coverageSeeds = "test/sim/product/coverage/main.ts";

/** What `npm test` runs. One program holds all of its test files. */
export const fastStage: Stage = {
  name: "fast",
  tier: "fast",
  load: "real-time",
  budgetSeconds: 180,
  programs: [
    vitestProgram("unit", { VARVE_TEST_TIER: "fast" }),
    ...typeChecks(packageDirectories(".")),
    // A traced seed runs once. `more-seeds` also repeats it, to check its determinism.
    { name: "sim broker", args: [...brokerSeed, "--trace"] },
  ],
};

/** What every `.ci/run` runs after `npm test`. */
export const stages: readonly Stage[] = [
  {
    name: "lint",
    tier: "slow",
    load: "simulated",
    budgetSeconds: 140,
    files: /^test\/tidy\//,
    programs: [...typeChecks(["scripts", "bench"]), fileStyleCheck(), projectStyleCheck],
  },
  { name: "scenarios", tier: "slow", load: "simulated", budgetSeconds: 330, files: /^test\/sim\/scenarios\// },
  { name: "packages", tier: "slow", load: "real-time", budgetSeconds: 1620, files: /^packages\// },
  { name: "integration", tier: "slow", load: "real-time", budgetSeconds: 840, files: /^test\// },
  {
    name: "seeds",
    tier: "system",
    load: "simulated",
    budgetSeconds: 240,
    samples: firstSeeds,
    programs: [{ name: "sim coverage", args: [coverageSeeds] }],
  },
  {
    name: "crashes",
    tier: "system",
    load: "simulated",
    budgetSeconds: 120,
    files: /^packages\/storage\//,
  },
  {
    name: "kills",
    tier: "system",
    load: "processes",
    budgetSeconds: 100,
    files: /^test\/system\/kills\//,
  },
  {
    name: "upgrade",
    tier: "system",
    load: "processes",
    budgetSeconds: 160,
    files: /^test\/system\/upgrade\//,
  },
  {
    name: "install",
    tier: "system",
    load: "processes",
    budgetSeconds: 120,
    programs: [{ name: "installed tarballs", args: ["test/system/published/tarballs.ts"] }],
  },
  {
    name: "browser",
    tier: "system",
    load: "processes",
    budgetSeconds: 50,
    files: /^packages\/gateways\/console\//,
  },
  {
    name: "clients",
    tier: "system",
    load: "processes",
    budgetSeconds: 400,
    files: /^packages\/gateways\/|^test\/system\/(kafka-clients|gateways)\//,
  },
  {
    name: "processes",
    tier: "system",
    load: "processes",
    budgetSeconds: 60,
    files: /./,
  },
];

export const parts: readonly Part[] = [
  { name: "long-tests", tier: "slow", load: "real-time", budgetSeconds: 800, files: longTests, paths: ["packages/"] },
  {
    name: "long-scenarios",
    tier: "slow",
    load: "simulated",
    budgetSeconds: 210,
    files: longScenarios,
    paths: ["packages/"],
  },
  {
    name: "histories",
    tier: "system",
    load: "simulated",
    budgetSeconds: 50,
    files: /^packages\/controller\//,
    paths: ["packages/cluster/", "packages/controller/"],
  },
  {
    name: "more-seeds",
    tier: "system",
    load: "simulated",
    budgetSeconds: 2300,
    samples: laterSeeds,
    programs: [
      ...fileSystemPrograms,
      { name: "sim broker twice", args: brokerSeed },
      { name: "sim coverage between nodes", args: [coverageSeeds, "--between-nodes"] },
    ],
    paths: [
      "packages/base/sim/",
      "packages/cluster/",
      "packages/storage/",
      "test/runner/file-systems.ts",
      "test/runner/seeds.ts",
      "test/sim/",
      "test/support/workload/",
    ],
  },
  {
    name: "more-kills",
    tier: "system",
    load: "processes",
    budgetSeconds: 540,
    files:
      /^packages\/(gateways\/(?!console)|integrations\/(?!postgres)).*[/-]kills\.test|^test\/system\/kills\/(group|replay|state|tiered|transaction)-/,
    paths: [
      "packages/broker/src/transactions/",
      "packages/client/src/state/",
      "packages/client/src/log/",
      "packages/cluster/coordinators/",
      "packages/gateways/",
      "packages/integrations/",
      "packages/replay/",
      "packages/storage/tiered/",
    ],
  },
  {
    name: "kafka-clients",
    tier: "system",
    load: "processes",
    budgetSeconds: 520,
    files: /^test\/system\/(compat\/|kafka-clients\/(java|python|kcat|platformatic|security|compressed-batches)\.test)/,
    programs: [{ name: "kafka fuzz", args: ["test/system/kafka-fuzz/main.ts", "--frames", "20000"] }],
    paths: [
      "packages/base/record/src/",
      "packages/transports/kafka/src/",
      "test/system/kafka-clients/",
      "test/system/kafka-fuzz/",
    ],
  },
  {
    name: "kafka-tools",
    tier: "system",
    load: "processes",
    budgetSeconds: 230,
    files: /^test\/system\/(state\/|kafka-clients\/(connect|migration|mirror-source)\.test)/,
    paths: [
      "packages/client/src/state/",
      "packages/client/src/log/tables/",
      "packages/mirror/src/",
      "packages/transports/kafka/src/source/",
      "test/peers/kafka/",
      "test/system/kafka-clients/migration/",
      "test/system/state/",
    ],
  },
  {
    name: "http-tools",
    tier: "system",
    load: "processes",
    budgetSeconds: 190,
    files: /^packages\/gateways\/http\/test\/system\/(openapi\/|nginx\.test)/,
    paths: ["deploy/nginx.conf", "packages/gateways/http/", "packages/gateways/rest-api/"],
  },
  {
    name: "gateway-extras",
    tier: "system",
    load: "processes",
    budgetSeconds: 150,
    files: /^test\/system\/protocols\/|^packages\/gateways\/.*\/(tls|backlog|lost-tail|records|signatures)\.test/,
    paths: ["packages/gateways/", "packages/transports/listener/", "packages/transports/security/"],
  },
  {
    name: "commands",
    tier: "system",
    load: "processes",
    budgetSeconds: 660,
    files: /^test\/system\/(cli\/|brokers\/|launch\.test)/,
    paths: [
      "examples/",
      "packages/cli/src/",
      "packages/tools/local-cluster/src/",
      "scripts/launch.mjs",
      "scripts/program.mjs",
    ],
  },
  {
    name: "proxies",
    tier: "system",
    load: "processes",
    budgetSeconds: 180,
    files: /^test\/system\/proxies\/|\/h2spec\.test/,
    paths: [
      "deploy/envoy.yaml",
      "deploy/haproxy.cfg",
      "packages/transports/grpc/src/node/",
      "packages/transports/grpc/src/sessions/",
    ],
    tools: ["proxies"],
  },
  {
    name: "terraform",
    tier: "system",
    load: "processes",
    budgetSeconds: 300,
    files: /\/system\/terraform\//,
    paths: [
      "packages/gateways/amqp-management/src/",
      "packages/gateways/amqp-management/test/system/terraform/",
      "packages/gateways/sqs/src/",
      "packages/gateways/sqs/test/system/terraform/",
    ],
    tools: ["terraform"],
  },
  {
    name: "node-faults",
    tier: "system",
    load: "processes",
    budgetSeconds: 350,
    files:
      /^packages\/transports\/|^test\/system\/(backup|bad-input|security|acl-limit|few-descriptors|last-copy|slow-link)[/.]/,
    paths: [
      "packages/backup/src/",
      "packages/base/runtime/src/node/",
      "packages/broker/src/backup/",
      "packages/broker/src/log-copy.ts",
      "packages/mirror/src/",
      "packages/server/src/",
      "packages/storage/log/src/",
      "packages/transports/grpc/src/",
      "packages/transports/security/src/",
    ],
  },
  {
    name: "churn",
    tier: "system",
    load: "processes",
    budgetSeconds: 420,
    programs: [churnProgram(4)],
    paths: ["test/system/ageing/churn"],
  },
  {
    name: "full-memory",
    tier: "system",
    load: "processes",
    budgetSeconds: 3900,
    files: /^test\/system\/ageing\/memory\//,
    paths: [
      "packages/base/runtime/src/node/memory-capacity.ts",
      "packages/base/runtime/src/state-memory.ts",
      "packages/broker/src/budget/",
    ],
  },
  {
    name: "gray-failures",
    tier: "system",
    load: "processes",
    budgetSeconds: 1700,
    programs: grayFailurePrograms,
    paths: [
      "packages/broker/src/membership/",
      "packages/broker/src/observations/",
      "packages/controller/src/",
      "packages/server/src/clocks/",
      "packages/transports/grpc/src/dead-connections/",
      "test/system/cycles/",
      "test/system/gray-failures/",
    ],
    tools: ["namespaces"],
  },
  {
    name: "more-gray-failures",
    tier: "system",
    load: "processes",
    budgetSeconds: 1700,
    programs: moreGrayFailurePrograms,
    paths: ["packages/broker/src/observations/", "packages/controller/src/degraded/", "test/system/gray-failures/"],
    tools: ["namespaces"],
  },
  {
    name: "applications",
    tier: "system",
    load: "processes",
    budgetSeconds: 120,
    files: /^test\/system\/(bullmq|group-blocking|type-errors|unruly-worker)[/.]/,
    paths: ["packages/client/src/", "test/system/unruly-worker.ts"],
  },
  {
    name: "postgres",
    tier: "system",
    load: "processes",
    budgetSeconds: 420,
    files: /^packages\/integrations\/postgres\/test\/system\/(kills|disasters|outages)\.test/,
    paths: ["packages/integrations/postgres/"],
  },
  {
    name: "frameworks",
    tier: "system",
    load: "processes",
    budgetSeconds: 600,
    files: /^test\/system\/recipes\//,
    paths: [
      "docs/nestjs.md",
      "docs/recipes/nextjs.md",
      "examples/shop.ts",
      "packages/integrations/nestjs/",
      "packages/integrations/postgres/src/database/",
    ],
  },
  {
    name: "releases",
    tier: "system",
    load: "processes",
    budgetSeconds: 1_260,
    files: /^test\/system\/upgrade\/(?!(last-release|released-names)\.test)/,
    paths: ["docs/production.md", "proto/", "test/system/upgrade/"],
  },
  {
    name: "routes",
    tier: "system",
    load: "processes",
    budgetSeconds: 720,
    programs: [{ name: "published packages", args: ["test/system/published/main.ts"] }],
    paths: [
      "package.json",
      "pnpm-lock.yaml",
      "scripts/packaging/",
      "scripts/workspace.mjs",
      "test/system/published/",
      "test/system/recipes/",
    ],
  },
  {
    name: "publishing",
    tier: "system",
    load: "processes",
    budgetSeconds: 600,
    programs: [{ name: "release to registries", args: ["test/system/release/main.ts"], skipReason: whyNoEngine }],
    paths: ["deploy/Dockerfile", "scripts/packaging/", "scripts/release/", "test/system/release/"],
    tools: ["containers", "kubernetes", "registries"],
  },
  {
    name: "platforms",
    tier: "system",
    load: "processes",
    budgetSeconds: 2100,
    programs: [
      { name: "platform passes", args: ["test/system/platforms/main.ts"], countedBy: "last line" },
      { name: "demo under Wine", args: ["test/system/platforms/wine-demo.ts"] },
      { name: "fast tier as on a Mac", args: ["test/runner/as-mac.ts"], countedBy: "last line" },
      { name: "fast tier without Node internals", args: ["test/runner/without-internals.ts"], countedBy: "last line" },
    ],
    paths: [
      "packages/base/runtime/src/node/unsupported/",
      "test/runner/as-mac.ts",
      "test/runner/without-internals.ts",
      "test/system/platforms/",
    ],
    tools: ["platforms"],
  },
  {
    name: "screens",
    tier: "system",
    load: "processes",
    budgetSeconds: 360,
    files: /^packages\/gateways\/console\/test\/system\/(?!jobs\.test)/,
    paths: ["packages/gateways/console/"],
  },
  {
    name: "site",
    tier: "system",
    load: "processes",
    budgetSeconds: 240,
    files: /^test\/system\/site\//,
    paths: ["docs/README.md", "site/"],
  },
  {
    name: "compose",
    tier: "system",
    load: "processes",
    budgetSeconds: 350,
    programs: [{ name: "compose", args: ["test/system/compose/compose.ts"], skipReason: whyNoEngine }],
    paths: [
      ".ci/run",
      ".dockerignore",
      "deploy/Dockerfile",
      "deploy/compose",
      "scripts/image.ts",
      "test/system/compose/",
    ],
    tools: ["containers"],
  },
  {
    name: "kubernetes",
    tier: "system",
    load: "processes",
    budgetSeconds: 160,
    files: /^test\/system\/kubernetes\//,
    paths: [".ci/run", "deploy/helm/", "test/peers/kubernetes/", "test/system/kubernetes/"],
    tools: ["kubernetes"],
  },
];

/** The stage of a test file: the part that matches it, or else the first stage that does. */
export function stageOf(path: string): Stage {
  const tier = tierOf(path);
  return [...parts, ...stages].find((stage) => stage.tier === tier && stage.files?.test(path)) ?? fastStage;
}
