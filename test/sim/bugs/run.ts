// Plants each bug in a copy of the tree, where simulator seeds or random component histories must detect it.
// A finding counts only if the same run passes without the patch.
// Usage: node test/sim/bugs/run.ts [NAME_FILTER...]

import { type ChildProcess, spawn } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Preset } from "../presets.ts";
import { plantBug } from "./patch.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const bugsDirectory = fileURLToPath(new URL(".", import.meta.url));

/** A bug must be found within this many runs. */
const seedsMax = 120;
const productSeedsMax = 1_000;
const historiesMax = 20_000;
/** The control patch must pass this many runs. */
const controlSeeds = 30;
const controlHistories = 1_000;
/** Far from the seeds that the other suites use. */
const firstSeed = 500_001;
/** Ends a run that a planted bug has sent into a loop. CPU time does not depend on what else is running. */
const huntCpuSecondsMax = 1_800;

/** The control patch plants no bug, so any finding is a false positive. */
const isControl = (name: string) => name.endsWith("no-op.patch");

/** The lowest number of the patches that each preset must find. */
const firstPatches: readonly (readonly [number, Preset])[] = [
  [0, "broker"],
  [70, "cluster"],
  [120, "secure"],
  [130, "delivery"],
  [200, "mqtt"],
  [210, "amqp"],
  [220, "tiered"],
  [230, "queues"],
  [240, "backups"],
  [250, "mirrors"],
  [260, "product"],
  [280, "state"],
  [290, "gray"],
  [300, "ageing"],
  [310, "product"],
];
/** Patches from this number on must be found by seeds alone. */
const firstSeedsOnlyPatch = 110;

/** Patches from this number on must be found by the isolation test. */
const firstIsolationPatch = 900;

const numberOf = (name: string) => Number.parseInt(name, 10);
const presetOf = (name: string) => firstPatches.findLast(([first]) => first <= numberOf(name))![1];

/** Errors from a patch that uses a stale identifier. They do not count as detecting the bug. */
const brokenPatchPattern = /.*(ReferenceError|SyntaxError|Cannot find module|is not a function|is not defined).*/;

interface Finding {
  readonly by: "seeds" | Component;
  readonly count: number;
  readonly message: string;
  /** The Node arguments that repeat the failing run. */
  readonly command: readonly string[];
}

/** Copies the working tree to a temporary directory that shares the installed dependencies. */
function copyTree(): string {
  const copy = mkdtempSync(join(tmpdir(), "varve-bug-"));
  const copied = (path: string) => !path.includes("/node_modules/.cache");
  for (const name of ["package.json", "tsconfig.json", "proto", "packages", "test"]) {
    cpSync(join(root, name), join(copy, name), { recursive: true, verbatimSymlinks: true, filter: copied });
  }
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
  return copy;
}

/** Runs a program in a tree. The exit code is null if it was killed. */
function run(
  tree: string,
  args: readonly string[],
  running: Set<ChildProcess>,
): Promise<{ readonly output: string; readonly code: number | null }> {
  return new Promise((resolve) => {
    const output: Buffer[] = [];
    const limited = ["-c", `ulimit -t ${huntCpuSecondsMax} && exec "$@"`, "sh", process.execPath, ...args];
    const child = spawn("sh", limited, { cwd: tree, stdio: ["ignore", "pipe", "pipe"] });
    running.add(child);
    child.stdout.on("data", (chunk: Buffer) => output.push(chunk));
    child.stderr.on("data", (chunk: Buffer) => output.push(chunk));
    child.on("close", (code) => {
      running.delete(child);
      resolve({ output: Buffer.concat(output).toString(), code });
    });
  });
}

async function huntBySeeds(
  copy: string,
  /** The preset, and the features without which a product seed is skipped. */
  selection: readonly string[],
  count: number,
  running: Set<ChildProcess>,
): Promise<Finding | undefined> {
  const program = "test/sim/bugs/hunt.ts";
  const { output, code } = await run(copy, [program, String(count), String(firstSeed), ...selection], running);
  const line = output.trim().split("\n").at(-1) ?? "";
  // Killed: it timed out, or another search found the bug first.
  if (code === null) return undefined;
  if (!line.startsWith("{")) throw new Error(`the simulator exited without a result: ${line}`);
  const { seeds, found } = JSON.parse(line) as { readonly seeds: number; readonly found?: string };
  if (found === undefined) return undefined;
  return {
    by: "seeds",
    count: seeds,
    message: found,
    command: [program, "1", String(firstSeed + seeds - 1), ...selection],
  };
}

const replicationCode = /packages\/(cluster\/partition\/src|broker\/src\/replication)\//;

/**
 * Random histories of a single component run 10 to 1,000 times faster than seeds. A bug must be found
 * within `countMax` of them. One process runs `perRun`, which must fit `huntCpuSecondsMax`.
 */
const components = {
  quorums: {
    program: "packages/cluster/raft/test/main.ts",
    patched: /packages\/cluster\/raft\/src\//,
    countMax: 20_000,
    perRun: 400,
  },
  controllers: {
    program: "packages/controller/test/quorum/main.ts",
    patched: /packages\/controller\/src\/quorum\//,
    countMax: 4_000,
    perRun: 50,
  },
  replicas: {
    program: "packages/broker/test/replication/main.ts",
    patched: replicationCode,
    countMax: 4_000,
    perRun: 400,
  },
  scenarios: {
    program: "packages/broker/test/replication/scenarios.ts",
    patched: replicationCode,
    countMax: 10,
    perRun: 10,
  },
  logs: {
    program: "packages/storage/log/test/history/main.ts",
    patched: /packages\/(storage\/log|base\/record)\/src\//,
    countMax: historiesMax,
    perRun: 400,
  },
  "isolation seeds": {
    program: "test/sim/isolation/main.ts",
    patched: undefined,
    countMax: 3,
    perRun: 3,
  },
} as const;
type Component = keyof typeof components;

async function huntByHistories(
  copy: string,
  by: Component,
  count: number,
  running: Set<ChildProcess>,
): Promise<Finding | undefined> {
  const { program, perRun } = components[by];
  for (let done = 0; done < count; done += perRun) {
    const runCount = Math.min(perRun, count - done);
    const command = [program, String(runCount), String(firstSeed + done)];
    const { output, code } = await run(copy, command, running);
    if (code === null) return undefined;
    if (code === 0) continue;
    const message = brokenPatchPattern.exec(output)?.[0] ?? output.split("\n").find((line) => line !== "") ?? "failed";
    const seed = /\bseed (\d+)/.exec(message)?.[1];
    if (seed === undefined) return { by, count: done + runCount, message, command };
    return { by, count: Number(seed) - firstSeed + 1, message, command: [program, "1", seed] };
  }
  return undefined;
}

/** Resolves with the first finding, and stops the other searches. */
async function hunt(
  copy: string,
  { name, patch }: { readonly name: string; readonly patch: string },
  seeds: number,
  histories: number,
): Promise<Finding | undefined> {
  const running = new Set<ChildProcess>();
  const selection = [presetOf(name), ...(/^Features: (.+)$/m.exec(patch)?.[1]?.split(", ") ?? [])];
  let first: Finding | undefined;
  const patched = (Object.keys(components) as Component[]).filter(
    (component) => numberOf(name) < firstSeedsOnlyPatch && components[component].patched?.test(patch),
  );
  if (numberOf(name) >= firstIsolationPatch) patched.push("isolation seeds");
  const searches = patched.map((component) =>
    huntByHistories(copy, component, Math.min(histories, components[component].countMax), running),
  );
  // Seeds cover code that has no histories, and log bugs that show only inside a broker.
  if (searches.length === 0 || patched.includes("logs") || isControl(name))
    searches.push(huntBySeeds(copy, selection, seeds, running));
  await Promise.all(
    searches.map(async (search) => {
      const finding = await search;
      if (finding === undefined || first !== undefined) return;
      first = finding;
      for (const child of running) child.kill("SIGKILL");
    }),
  );
  return first;
}

/** A run that fails without the patch says nothing about the planted bug. */
async function passesUnpatched({ command }: Finding): Promise<boolean> {
  return (await run(root, command, new Set())).code === 0;
}

async function tryPatch(name: string): Promise<boolean> {
  const startedMs = performance.now();
  const copy = copyTree();
  let verdict: string;
  let hasPassed = false;
  try {
    const patch = readFileSync(join(bugsDirectory, name), "utf8");
    plantBug(copy, patch);
    const control = isControl(name);
    const finding = await hunt(
      copy,
      { name, patch },
      control ? controlSeeds : presetOf(name) === "product" ? productSeedsMax : seedsMax,
      control ? controlHistories : historiesMax,
    );
    if (finding !== undefined && brokenPatchPattern.test(finding.message)) throw new Error(finding.message);
    if (finding === undefined) {
      hasPassed = control;
      verdict = control ? `nothing found in ${controlSeeds} seeds and ${controlHistories} histories` : "NOT FOUND";
    } else if (await passesUnpatched(finding)) {
      hasPassed = !control;
      verdict = `found by ${finding.count} ${finding.by}: ${finding.message.slice(0, 160)}`;
    } else {
      verdict = `also fails without the patch: node ${finding.command.join(" ")}`;
    }
  } catch (error) {
    verdict = `could not run: ${error instanceof Error ? error.message : String(error)}`;
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(0);
  process.stdout.write(
    `${hasPassed ? "ok    " : "FAILED"} ${basename(name, ".patch").padEnd(44)} ${verdict} (${seconds} s)\n`,
  );
  return hasPassed;
}

export function patchNames(): readonly string[] {
  return readdirSync(bugsDirectory)
    .filter((name) => name.endsWith(".patch"))
    .sort();
}

/** Tries the patches whose names contain one of `filters`, or all if it is empty. Returns the exit code. */
export async function runBugs(filters: readonly string[]): Promise<number> {
  const names = patchNames().filter((name) => filters.length === 0 || filters.some((filter) => name.includes(filter)));
  let failed = 0;
  for (const name of names) if (!(await tryPatch(name))) failed++;
  process.stdout.write(`bugs: ${names.length} patches, ${failed} failures\n`);
  return failed === 0 && names.length > 0 ? 0 : 1;
}

if (import.meta.main) process.exitCode = await runBugs(process.argv.slice(2));
