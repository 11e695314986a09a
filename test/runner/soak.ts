// `npm run soak`: repeats the randomized checks with fresh seeds until the time budget is spent.
// Steps take turns, so a short budget still samples each kind. The last step is allowed to finish.

import { patchNames } from "../sim/bugs/run.ts";
import type { Preset } from "../sim/presets.ts";
import { countOf, parseFlags } from "../support/flags.ts";
import { churnProgram } from "../system/ageing/churn/program.ts";
import { whyNoLibrdkafka } from "../system/cycles/librdkafka.ts";
import { whyNoNamespaces } from "../system/cycles/network.ts";
import { finish, type Program, runProgram, vitestProgram } from "./run-program.ts";
import { nothing, sum } from "./tally.ts";

const usage = "npm run soak -- [--minutes N] [--first-seed N] [STEP …]";
const { values, positionals } = parseFlags(usage, {
  allowPositionals: true,
  options: { minutes: { type: "string", default: "60" }, "first-seed": { type: "string", default: "1" } },
});
const deadlineMs = performance.now() + countOf("minutes", values.minutes) * 60_000;
const firstSeed = Math.max(1, countOf("first-seed", values["first-seed"]));

/** Returns the programs of one pass. Passes count from 0. */
type Step = (pass: number) => readonly Program[];

/** Named by its command, which reproduces a failure. */
const command = (line: string): Program => ({ name: line, args: line.split(" ") });

/** Each pass takes the next `count` seeds. */
function seeded(count: number, line: (count: number, first: number) => string): Step {
  return (pass) => [command(line(count, firstSeed + pass * count))];
}

function seedsOf(preset: Preset, count: number): Step {
  return seeded(count, (_, first) => `test/sim/main.ts --${preset} --seeds ${count} --first-seed ${first}`);
}

const bugsPerPass = 8;
const propertyTests = ["codec", "properties", "idempotence", "client/test/faults", "cluster-faults", "framing-fuzz"];

const steps: Readonly<Record<string, Step>> = {
  patches: (pass) => (pass === 0 ? [command("test/sim/bugs/check-patches.ts")] : []),
  product: seedsOf("product", 100),
  clusters: seedsOf("cluster", 100),
  kafka: seedsOf("kafka", 50),
  delivery: seedsOf("delivery", 100),
  mqtt: seedsOf("mqtt", 100),
  amqp: seedsOf("amqp", 100),
  queues: seedsOf("queues", 100),
  tiered: seedsOf("tiered", 100),
  secure: seedsOf("secure", 50),
  brokers: seedsOf("broker", 200),
  gray: seedsOf("gray", 60),
  ageing: seedsOf("ageing", 50),
  state: seedsOf("state", 50),
  backups: seedsOf("backups", 50),
  mirrors: seedsOf("mirrors", 50),
  logs: seeded(1_000, (count, first) => `packages/storage/log/test/history/main.ts ${count} ${first}`),
  crashes: (pass) => {
    const env = { VARVE_TEST_TIER: "system", VARVE_TEST_EXHAUSTIVE: "1" };
    return pass === 0 ? [vitestProgram("crashes", env, ["log/test/system/exhaustive"])] : [];
  },
  raft: seeded(400, (count, first) => `packages/cluster/raft/test/main.ts ${count} ${first}`),
  controllers: seeded(50, (count, first) => `packages/controller/test/quorum/main.ts ${count} ${first}`),
  replicas: seeded(400, (count, first) => `packages/broker/test/replication/main.ts ${count} ${first}`),
  fuzz: (pass) => {
    const env = {
      VARVE_PROPERTY_RUNS: "5000",
      VARVE_FAULT_SEEDS: "100",
      VARVE_FIRST_SEED: String(firstSeed + pass * 100),
    };
    return [{ ...vitestProgram("fuzz", env, propertyTests), isShown: false }];
  },
  // Two minutes run far fewer than a million seeds, so no pass repeats one.
  http2: seeded(
    1_000_000,
    (_, first) => `packages/transports/grpc/test/fuzz/main.ts --seconds 120 --first-seed ${first}`,
  ),
  frames: (pass) => [command(`test/system/kafka-fuzz/main.ts --frames 200000 --seed ${firstSeed + pass}`)],
  kills: () => [command("test/system/kills/kill-cycles.ts --cycles 50")],
  churn: () => [churnProgram(20)],
  "state-kills": () => [
    vitestProgram("state kills", { VARVE_TEST_TIER: "system", VARVE_TEST_KILLS: "50" }, ["kills/state-kills"]),
  ],
  "step-kills": () => [
    vitestProgram("step kills", { VARVE_TEST_TIER: "system", VARVE_TEST_ORDERS: "10000" }, ["kills/step-kills"]),
  ],
  "key-kills": () => [
    vitestProgram("key kills", { VARVE_TEST_TIER: "system", VARVE_TEST_KILLS: "30" }, ["kills/key-kills"]),
  ],
  gateways: () => [
    vitestProgram("gateway kills", { VARVE_TEST_TIER: "system", VARVE_TEST_KILLS: "20" }, [
      "mqtt/test/system/kills",
      "amqp/test/system/kills",
    ]),
  ],
  volume: (pass) => {
    const env = { VARVE_TEST_TIER: "system", VARVE_TEST_PEERS: "1" };
    const sizes = { VARVE_TEST_MESSAGES: "100000", VARVE_TEST_TIERED_MB: "5000" };
    const files = ["sqs/test/system/kills", "pubsub/test/system/kills", "pulsar/test/frameworks/kills", "seaweedfs"];
    return pass === 0 ? files.map((file) => vitestProgram(file.split("/")[0]!, { ...env, ...sizes }, [file])) : [];
  },
  peers: (pass) => {
    const env = { VARVE_TEST_TIER: "system", VARVE_TEST_PEERS: "1" };
    const program = vitestProgram("peers", env, ["test/frameworks", "amqp/test/system/clients"]);
    const skipReason = () => (process.env.VARVE_TEST_RABBITMQ ? undefined : "needs VARVE_TEST_RABBITMQ");
    return pass === 0 ? [{ ...program, skipReason }] : [];
  },
  network: (pass) => [
    { ...command(`test/system/cycles/main.ts --cycles 20 --first ${pass * 20}`), skipReason: whyNoNamespaces },
  ],
  librdkafka: (pass) => [
    {
      ...command(`test/system/cycles/main.ts --kafka --cycles 20 --first ${pass * 20}`),
      skipReason: () => whyNoNamespaces() ?? whyNoLibrdkafka(),
    },
  ],
  bugs: (pass) =>
    patchNames()
      .slice(pass * bugsPerPass, (pass + 1) * bugsPerPass)
      .map((name) => command(`test/sim/bugs/run.ts ${name}`)),
};

/** Ends when a pass has nothing left that can run here. */
function* programsOf(names: readonly string[]): Iterable<Program> {
  for (let pass = 0; ; pass++) {
    const programs = names.flatMap((name) => steps[name]!(pass));
    yield* programs;
    if (programs.every((program) => program.skipReason?.() !== undefined)) return;
  }
}

const unknown = positionals.filter((name) => !Object.hasOwn(steps, name));
if (unknown.length > 0) {
  console.error(`npm run soak: unknown step ${unknown.join(", ")}; choose from ${Object.keys(steps).join(", ")}`);
  process.exit(2);
}

let tally = nothing;
for (const program of programsOf(positionals.length > 0 ? positionals : Object.keys(steps))) {
  tally = sum(tally, (await runProgram(program)).tally);
  if (performance.now() >= deadlineMs) break;
}
finish(tally);
