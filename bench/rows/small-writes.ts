// What small events at a fixed pace cost three brokers and their caller, beside a bare loop, Kafka and JetStream.

import type { Measure, Sample } from "../figures.ts";
import { interleaved, type OpenRow, type Row, type RunContext, shown } from "../row.ts";
import { createRunDirectory } from "../run-directory.ts";
import { eventBytes } from "../small-writes/events.ts";
import { openPacedLoad, type PacedLoad, type PacedResult } from "../small-writes/paced-load.ts";
import { bareLoop, type EventSystem, jetStream, kafka, varve, varveWithTls } from "../small-writes/systems.ts";
import { settle } from "../versus/settle.ts";
import { warmUp } from "../versus/warm-up.ts";

/** Events per second. */
const rates = [100, 500, 2_000] as const;
type Rate = (typeof rates)[number];

const metrics = [
  { key: "cores", label: "CPU", unit: "cores" },
  { key: "p50Ms", label: "median ack", unit: "ms" },
  { key: "p99Ms", label: "p99 ack", unit: "ms" },
] as const;
type Metric = (typeof metrics)[number];

interface Comparison {
  readonly subject: EventSystem;
  readonly baseline: EventSystem;
  /** The highest ratios that meet the targets. */
  readonly targets?: Partial<Record<Metric["key"], Partial<Record<Rate, number>>>>;
}

const comparisons: readonly Comparison[] = [
  {
    subject: varve,
    baseline: bareLoop,
    targets: { cores: { 100: 1.5, 500: 1.5 }, p50Ms: { 100: 1.5, 500: 1.5, 2000: 2 } },
  },
  { subject: varve, baseline: kafka, targets: { cores: { 100: 0.7, 500: 0.7 } } },
  { subject: varve, baseline: jetStream },
  { subject: varveWithTls, baseline: varve },
];

/** One line of the table. */
interface Line extends Comparison {
  readonly name: string;
  readonly metric: Metric;
  readonly rate: Rate;
}

/** The lines whose two systems are among these. */
function linesOf(systems: readonly EventSystem[]): readonly Line[] {
  return comparisons
    .filter(({ subject, baseline }) => systems.includes(subject) && systems.includes(baseline))
    .flatMap((comparison) =>
      metrics.flatMap((metric) =>
        rates.map((rate) => {
          const name = `${metric.label} at ${rate}/s, ${comparison.subject.label} against ${comparison.baseline.label}`;
          return { ...comparison, name, metric, rate };
        }),
      ),
    );
}

function measureOf({ metric, rate, targets }: Line): Measure {
  const ratio = targets?.[metric.key]?.[rate];
  return { unit: metric.unit, goal: ratio === undefined ? shown : { kind: "ratio at most", ratio } };
}

interface Run extends PacedResult {
  readonly isWarm: boolean;
}

function sampleOf({ metric, baseline }: Line, ours: Run, theirs: Run): Sample {
  const sample = { value: ours[metric.key], floor: theirs[metric.key] };
  if (!theirs.isWarm) return { ...sample, whyNoRatio: `${baseline.label} was not warm` };
  return theirs.isSaturated ? { ...sample, whyNoRatio: `${baseline.label} fell behind` } : sample;
}

/** Untimed load before each run, which wakes a system that has been idle. */
const leadInSeconds = 0.2;

interface RunningSystem {
  readonly load: PacedLoad;
  readonly pids: readonly number[];
  readonly isWarm: boolean;
}

async function startWarm(
  system: EventSystem,
  { directory, seconds, isQuick }: RunContext,
  resources: AsyncDisposableStack,
): Promise<RunningSystem> {
  const brokers = await system.start(directory, resources);
  const { pids } = brokers;
  const load = resources.use(await openPacedLoad(brokers));
  if (isQuick) return { load, pids, isWarm: false };
  /** Runs every rate, since each takes other paths. @returns the events per second of broker CPU. */
  async function round(): Promise<number> {
    let cores = 0;
    for (const rate of rates) cores += (await load.run(rate, seconds / 2)).cores;
    return rates.reduce<number>((sum, rate) => sum + rate, 0) / cores;
  }
  const { steadyRounds, runsMax } = system.warmUp;
  const options = { label: system.label, round, pids, isLatency: false, steadyRounds, secondsMax: runsMax * seconds };
  return { load, pids, isWarm: await warmUp(options) };
}

async function open(systems: readonly EventSystem[], context: RunContext): Promise<OpenRow> {
  await using resources = new AsyncDisposableStack();
  const directory = resources.use(createRunDirectory(context.directory)).path;
  const running = new Map<EventSystem, RunningSystem>();
  for (const system of systems) {
    const whyMissing = system.whyMissing?.();
    if (whyMissing === undefined) running.set(system, await startWarm(system, { ...context, directory }, resources));
    else process.stdout.write(`  skipping ${system.label}: ${whyMissing}\n`);
  }
  const lines = linesOf([...running.keys()]);
  const allPids = [...running.values()].flatMap(({ pids }) => pids);

  async function run({ load, isWarm }: RunningSystem, rate: Rate): Promise<Run> {
    await settle(directory, allPids);
    await load.run(rate, leadInSeconds);
    return { ...(await load.run(rate, context.seconds)), isWarm };
  }

  const owned = resources.move();
  return {
    async pair(at) {
      const samples: Record<string, Sample> = {};
      for (const rate of rates) {
        const cells = [...running].map(
          ([system, one]) =>
            async () =>
              [system, await run(one, rate)] as const,
        );
        const runs = new Map(await interleaved(at, cells));
        for (const line of lines.filter((one) => one.rate === rate))
          samples[line.name] = sampleOf(line, runs.get(line.subject)!, runs.get(line.baseline)!);
      }
      return samples;
    },
    close: () => owned.disposeAsync(),
  };
}

/** @param systems started and warmed in this order. */
function rowOf(name: string, beside: string, systems: readonly EventSystem[]): Row {
  return {
    name,
    about: `one keyed event of ${eventBytes} B per call on three brokers, read by a group, beside ${beside}`,
    measures: Object.fromEntries(linesOf(systems).map((line) => [line.name, measureOf(line)])),
    pairs: 5,
    longSeconds: 3,
    open: (context) => open(systems, context),
  };
}

export const smallWritesRows: readonly Row[] = [
  // Kafka's long warm-up comes first, so that the others do not idle through it.
  rowOf("small-writes", "a bare loop, Kafka, JetStream and TLS", [kafka, varve, bareLoop, varveWithTls, jetStream]),
  rowOf("small-writes-bare", "a bare loop", [varve, bareLoop]),
];
