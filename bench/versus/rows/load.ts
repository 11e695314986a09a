// Prepares a contender for a throughput or latency row: warms it up and chooses its batch size.

import type { Cluster } from "../cluster.ts";
import { type Contender, javaOnKafka } from "../contenders.ts";
import type { Row, RowContext } from "../row.ts";
import type { ClusterShape } from "../testbed.ts";
import { warmUp } from "../warm-up.ts";
import { type Backlog, type Load, LoadRunner, type LoadSample } from "./load-runner.ts";

/** The last just fits the default max.message.bytes. */
const batchSizes = [131_072, 262_144, 983_040];
const quickBacklogRecords = 50_000;

/** Warm-up times, in multiples of a run's length. Kafka's limit only ends a warm-up that would never end. */
const kafkaWarmUp = { round: 2, limit: 450, latencyLimit: 450, steadyRounds: 3 };
const otherWarmUp = { round: 0.5, limit: 5, latencyLimit: 12, steadyRounds: 1 };
/** HotSpot must also compile the code for replication or for TLS, which is very slow until then. */
const kafkaPrimingLimits = { oneNode: 45, replicatedOrTls: 120 };

const primedKafkas = new WeakSet<Cluster>();
const primedContenders = new WeakMap<Cluster, Set<Contender>>();
/** Written by a system's first contender, and read by all of them. */
const backlogs = new WeakMap<Cluster, Backlog>();

export async function prepareLoad(
  load: Load,
  shape: ClusterShape,
  contender: Contender,
  context: RowContext,
): ReturnType<Row["prepare"]> {
  const { testbed, seconds, isQuick } = context;
  const runner = await LoadRunner.open(testbed, contender, shape);
  const isKafkaBaseline = contender === javaOnKafka;
  if (isKafkaBaseline && !isQuick) await primeKafka(runner, seconds);
  if (contender.system === "Varve" && !isQuick) await primeVarve(runner, contender, seconds);
  const backlog = load.kind === "consume" ? await backlogOf(runner, context) : undefined;
  const run = (runSeconds: number, batchBytes?: number) =>
    backlog === undefined ? runner.write(load, runSeconds, batchBytes) : runner.read(backlog, runSeconds);
  if (isQuick) return { isWarm: false, run: () => run(seconds) };

  const plan = isKafkaBaseline ? kafkaWarmUp : otherWarmUp;
  const roundSeconds = plan.round * seconds;
  const round = async () => speedOf(load, await run(roundSeconds));
  const isLatency = load.kind !== "produce" && load.kind !== "consume";
  const isWarm = await warmUp({
    label: contender.label,
    round,
    pids: runner.pids,
    isLatency,
    steadyRounds: plan.steadyRounds,
    secondsMax: (isLatency ? plan.latencyLimit : plan.limit) * seconds,
  });
  if (load.kind !== "produce" || load.defaults !== undefined) return { isWarm, run: () => run(seconds) };

  // Kafka may still be getting faster. Trying the sizes in both directions cancels that trend.
  const trials = isKafkaBaseline ? [...batchSizes, ...batchSizes.toReversed()] : batchSizes;
  const trialSeconds = isKafkaBaseline ? seconds : roundSeconds;
  const batchBytes = await fastestBatchSize(trials, (size) => run(trialSeconds, size));
  return { isWarm, batchBytes, run: () => run(seconds, batchBytes) };
}

async function fastestBatchSize(
  trials: readonly number[],
  run: (batchBytes: number) => Promise<LoadSample>,
): Promise<number> {
  const totals = new Map<number, number>();
  for (const size of trials) totals.set(size, (totals.get(size) ?? 0) + (await run(size)).recordsPerSecond);
  const best = [...totals].reduce((one, other) => (other[1] > one[1] ? other : one))[0];
  process.stdout.write(`  fastest with batches of ${best / 1_024} KiB\n`);
  return best;
}

/** Records per second or, where the rate is fixed, per second of broker CPU. */
function speedOf({ kind }: Load, { recordsPerSecond, cores }: LoadSample): number {
  return kind === "paced" ? recordsPerSecond / cores : recordsPerSecond;
}

/**
 * Sends a new cluster many small requests. HotSpot optimizes a method after thousands of calls,
 * which takes minutes with large batches, and a light load leaves CPU to the compilers.
 */
async function primeKafka(runner: LoadRunner, seconds: number): Promise<void> {
  const { cluster, pids } = runner;
  if (primedKafkas.has(cluster)) return;
  primedKafkas.add(cluster);
  const load: Load = { kind: "paced", fsync: false };
  const round = async () => speedOf(load, await runner.write(load, 2 * kafkaWarmUp.round * seconds));
  const isPlain = cluster.nodes.length === 1 && cluster.tls === undefined;
  const secondsMax = (isPlain ? kafkaPrimingLimits.oneNode : kafkaPrimingLimits.replicatedOrTls) * seconds;
  await warmUp({ label: "Kafka with small requests", round, pids, isLatency: false, steadyRounds: 1, secondsMax });
}

/** V8 also counts calls. Each protocol has its own code, so each client does this once. */
async function primeVarve(runner: LoadRunner, contender: Contender, seconds: number): Promise<void> {
  const primed = primedContenders.get(runner.cluster) ?? new Set();
  if (primed.has(contender)) return;
  primedContenders.set(runner.cluster, primed.add(contender));
  await runner.write({ kind: "paced", fsync: false }, otherWarmUp.limit * seconds);
}

async function backlogOf(runner: LoadRunner, { isQuick, resources }: RowContext): Promise<Backlog> {
  const existing = backlogs.get(runner.cluster);
  if (existing !== undefined) return existing;
  const backlog = await runner.fill(isQuick ? quickBacklogRecords : undefined);
  backlogs.set(runner.cluster, backlog);
  resources.defer(() => {
    backlogs.delete(runner.cluster);
    return runner.delete(backlog.topic);
  });
  return backlog;
}
