// Lists the test files and programs of all stages, and packs a selection of them into the jobs of the queue.

import type { Duration } from "./cpu-time.ts";
import { parts } from "./parts.ts";
import { type Program, vitestProgram } from "./run-program.ts";
import type { Stage } from "./stage.ts";
import { fastStage, stageOf, stages } from "./stages.ts";
import { testFiles } from "./tiers.ts";
import { recordedDuration } from "./times.ts";

/** A test file, a sample of seeds or a program: the unit that is selected and timed. */
export interface Item {
  readonly stage: Stage;
  /** The path of a test file from the repository root, or the name of a sample or program. */
  readonly name: string;
  /** Undefined for a test file or sample, which shares its process with others. */
  readonly program?: Program;
}

/** One process of a run: a program, or a batch of test files or of seeds. */
export interface Job {
  readonly stage: Stage;
  readonly program: Program;
  readonly items: readonly Item[];
  /** How long the job is expected to take, from the recorded times. */
  readonly seconds: number;
}

/**
 * Each batch pays about ten seconds for loading and compiling the source, so batches should be long.
 * But a run needs enough of them that the cores finish together, and a process slows down as its heap grows.
 */
const batches = { secondsMin: 15, secondsMax: 150, perRun: 10, secondsOfProcesses: 60 };

/** Only ends a test that hangs. A simulated test may get a tenth of a core for minutes. */
const simulatedTestMsMax = 15 * 60_000;

function samplesAndProgramsOf(stage: Stage): readonly Item[] {
  const { samples = [], programs = [] } = stage;
  return [
    ...samples.map(({ name }) => ({ stage, name })),
    ...programs.map((program) => ({ stage, name: program.name, program })),
  ];
}

export function fileItem(path: string): Item {
  return { stage: stageOf(path), name: path };
}

/** Every program and sample, and every test file except those of the fast tier, which its program `unit` holds. */
export function allItems(): readonly Item[] {
  const files = testFiles().map(fileItem);
  return [
    ...[fastStage, ...stages, ...parts].flatMap(samplesAndProgramsOf),
    ...files.filter(({ stage }) => stage !== fastStage),
  ];
}

/** The time that counts for a stage. Simulated work waits for spare CPU time, so only its CPU time says how long it is. */
export function secondsOf({ load }: Stage, { seconds, cpuSeconds }: Duration): number {
  return load === "simulated" ? cpuSeconds : seconds;
}

export function recordedSeconds({ stage, name }: Item): number {
  return secondsOf(stage, recordedDuration(name));
}

/** The wall-clock time of `items` on their own, from the recorded times: that of the longest job, or of each core's share. */
export function expectedSeconds(items: readonly Item[], cores: number): number {
  const seconds = jobsOf(items).map((job) => job.seconds);
  return Math.max(...seconds, seconds.reduce((total, each) => total + each, 0) / cores);
}

/** @param estimate returns the expected seconds of an item. */
export function jobsOf(items: readonly Item[], estimate: (item: Item) => number = recordedSeconds): readonly Job[] {
  const total = (some: readonly Item[]) => some.reduce((seconds, item) => seconds + estimate(item), 0);
  const batchSeconds = Math.min(batches.secondsMax, Math.max(batches.secondsMin, total(items) / batches.perRun));
  return [...Map.groupBy(items, ({ stage }) => stage)].flatMap(([stage, own]) => {
    const programs = own.filter(({ program }) => program !== undefined).map((item) => [item]);
    const files = own.filter(({ program }) => program === undefined);
    // System test files share no compiled code, so long batches would gain nothing.
    const seconds = stage.load === "processes" ? batches.secondsOfProcesses : batchSeconds;
    return [...programs, ...pack(files, seconds, estimate)].map((batch) => {
      const { program } = batch[0]!;
      const runnable = program === undefined ? batchProgram(stage, batch) : observed(stage, program);
      return {
        stage,
        program: { ...runnable, isBackground: stage.load === "simulated" },
        items: batch,
        seconds: total(batch),
      };
    });
  });
}

/** Puts each file into the first batch that has time left for it. Neighbours, which load the same modules, mostly stay together. */
function pack(files: readonly Item[], batchSeconds: number, estimate: (item: Item) => number): readonly Item[][] {
  const packed: { files: Item[]; seconds: number }[] = [];
  for (const file of files) {
    const batch = packed.find(({ seconds }) => seconds + estimate(file) <= batchSeconds) ?? { files: [], seconds: 0 };
    if (batch.files.push(file) === 1) packed.push(batch);
    batch.seconds += estimate(file);
  }
  return packed.map(({ files }) => files);
}

/** Has a program that starts processes record their output, as Vitest's setup files do for a test file. */
function observed({ load }: Stage, program: Program): Program {
  if (load !== "processes") return program;
  return { ...program, args: ["--import=./test/runner/observe-program.ts", ...program.args], hasChildLogs: true };
}

function batchProgram(stage: Stage, files: readonly Item[]): Program {
  const name = `${stage.name}: ${files[0]!.name}${files.length > 1 ? ` and ${files.length - 1} more` : ""}`;
  const names = files.map(({ name }) => name);
  if (stage.samples !== undefined) return { name, args: ["test/runner/run-samples.ts", ...names], countedBy: "report" };
  const env = { VARVE_TEST_TIER: stage.tier, VARVE_TEST_FILES: names.join("\n") };
  const timeouts =
    stage.load === "simulated" ? [`--testTimeout=${simulatedTestMsMax}`, `--hookTimeout=${simulatedTestMsMax}`] : [];
  return {
    ...vitestProgram(name, env, ["--maxWorkers=1", ...timeouts]),
    isShown: false,
    hasChildLogs: stage.load === "processes",
  };
}
