// Planted bugs: each patch of this folder is applied to a copy of the tree, and the general checks (random seeds of the simulation, random
// histories of the part that is patched) run in the copy until one of them fails. A bug that none finds, or a patch that no longer applies, is
// a failure; so is a finding where nothing is wrong. `node test/sim/bugs/run.ts [part of a name …]`.
//
// A patch's number says whose seeds look for it: from 70 on those of a cluster, below those of a single broker.

import { type ChildProcess, spawn } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { applyPatch } from "./patch.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const bugsFolder = fileURLToPath(new URL(".", import.meta.url));

/** A bug that survives so many has not been found. */
const seedsMax = 120;
const historiesMax = 20_000;
/** A patch without a bug must survive so many. */
const soundSeeds = 30;
const soundHistories = 1_000;
/** Seeds that other batches do not begin with. */
const firstSeed = 500_001;
const huntMsMax = 600_000;

/** Whose name says so changes nothing that matters. */
const isSound = (name: string) => name.endsWith("nothing.patch");

const firstOfClusters = 70;
const seedKindOf = (name: string) => (Number.parseInt(name, 10) >= firstOfClusters ? "cluster" : "broker");

/** Group and compaction bugs, numbered from 110, must be found by cluster seeds alone. */
const isForParts = (name: string) => Number.parseInt(name, 10) < 110;

interface Finding {
  readonly by: "seeds" | Part;
  readonly count: number;
  readonly what: string;
}

/** A folder with the tree as it stands here, and what was installed. */
function copyTree(): string {
  const copy = mkdtempSync(join(tmpdir(), "varve-bug-"));
  const copied = (path: string) => !path.includes("/node_modules/.cache");
  for (const name of ["package.json", "tsconfig.json", "proto", "packages", "test"]) {
    cpSync(join(root, name), join(copy, name), { recursive: true, verbatimSymlinks: true, filter: copied });
  }
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
  return copy;
}

/** Runs a program in the copy. Resolves with its output and exit code; "gave up" when it was ended from here. */
function run(
  copy: string,
  args: readonly string[],
  running: Set<ChildProcess>,
): Promise<{ readonly output: string; readonly code: number | null }> {
  return new Promise((resolve) => {
    const output: Buffer[] = [];
    const child = spawn(process.execPath, args, { cwd: copy, stdio: ["ignore", "pipe", "pipe"], timeout: huntMsMax });
    running.add(child);
    child.stdout.on("data", (chunk: Buffer) => output.push(chunk));
    child.stderr.on("data", (chunk: Buffer) => output.push(chunk));
    child.on("close", (code) => {
      running.delete(child);
      resolve({ output: Buffer.concat(output).toString(), code });
    });
  });
}

async function huntBySeeds(copy: string, kind: string, count: number, running: Set<ChildProcess>): Promise<Finding | undefined> {
  const { output, code } = await run(copy, ["test/sim/bugs/hunt.ts", String(count), String(firstSeed), kind], running);
  const line = output.trim().split("\n").at(-1) ?? "";
  // Killed: it timed out, or another search found the bug first.
  if (code === null) return undefined;
  if (!line.startsWith("{")) throw new Error(`the simulation ended by itself: ${line}`);
  const { seeds, found } = JSON.parse(line) as { readonly seeds: number; readonly found?: string };
  return found === undefined ? undefined : { by: "seeds", count: seeds, what: found };
}

/**
 * Random histories of one part alone, which are ten to a thousand times faster than seeds: where it lies, how many a bug of it may survive, and how
 * many one process goes through, which must end within `huntMsMax` on a busy machine too.
 */
const parts = {
  quorums: { program: "packages/raft/test/main.ts", patched: /packages\/raft\/src\//, countMax: 20_000, perRun: 400 },
  controllers: {
    program: "packages/controller/test/quorum/main.ts",
    patched: /packages\/controller\/src\/quorum\//,
    countMax: 4_000,
    perRun: 50,
  },
  replicas: {
    program: "packages/broker/test/replication/main.ts",
    patched: /packages\/(partition\/src|broker\/src\/replication)\//,
    countMax: 4_000,
    perRun: 400,
  },
  logs: { program: "packages/log/test/history/main.ts", patched: /packages\/(log|record)\/src\//, countMax: historiesMax, perRun: 400 },
} as const;
type Part = keyof typeof parts;

async function huntByHistories(copy: string, by: Part, count: number, running: Set<ChildProcess>): Promise<Finding | undefined> {
  const { program, perRun } = parts[by];
  for (let done = 0; done < count; done += perRun) {
    const share = Math.min(perRun, count - done);
    const { output, code } = await run(copy, [program, String(share), String(firstSeed + done)], running);
    if (code === null) return undefined;
    if (code === 0) continue;
    const what = output.split("\n").find((line) => line !== "") ?? "failed";
    const seed = /\bseed (\d+)/.exec(what)?.[1];
    return { by, count: seed === undefined ? done + share : Number(seed) - firstSeed + 1, what };
  }
  return undefined;
}

/** Resolves with the first finding; all searches end with it. */
async function hunt(
  copy: string,
  { name, patch }: { readonly name: string; readonly patch: string },
  seeds: number,
  histories: number,
): Promise<Finding | undefined> {
  const running = new Set<ChildProcess>();
  const kind = seedKindOf(name);
  let first: Finding | undefined;
  const patched = (Object.keys(parts) as Part[]).filter((part) => isForParts(name) && parts[part].patched.test(patch));
  const searches = patched.map((part) => huntByHistories(copy, part, Math.min(histories, parts[part].countMax), running));
  // Seeds see what becomes of a log beneath a server, and whatever has no histories of its own.
  if (searches.length === 0 || patched.includes("logs") || isSound(name)) searches.push(huntBySeeds(copy, kind, seeds, running));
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

async function tryPatch(name: string): Promise<boolean> {
  const startedMs = performance.now();
  const copy = copyTree();
  let verdict: string;
  let isGood = false;
  try {
    const patch = readFileSync(join(bugsFolder, name), "utf8");
    applyPatch(copy, patch);
    const sound = isSound(name);
    const finding = await hunt(copy, { name, patch }, sound ? soundSeeds : seedsMax, sound ? soundHistories : historiesMax);
    isGood = sound === (finding === undefined);
    if (finding !== undefined) verdict = `found by ${finding.count} ${finding.by}: ${finding.what.slice(0, 160)}`;
    else verdict = sound ? `nothing found in ${soundSeeds} seeds and ${soundHistories} histories` : "NOT FOUND";
  } catch (error) {
    verdict = `does not apply: ${error instanceof Error ? error.message : String(error)}`;
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(0);
  process.stdout.write(`${isGood ? "ok    " : "FAILED"} ${basename(name, ".patch").padEnd(44)} ${verdict} (${seconds} s)\n`);
  return isGood;
}

export function patchNames(): readonly string[] {
  return readdirSync(bugsFolder)
    .filter((name) => name.endsWith(".patch"))
    .sort();
}

/** @param parts of the names of those to try; all of them when there are none. @returns the exit code. */
export async function runBugs(parts: readonly string[]): Promise<number> {
  const names = patchNames().filter((name) => parts.length === 0 || parts.some((part) => name.includes(part)));
  let failed = 0;
  for (const name of names) if (!(await tryPatch(name))) failed++;
  process.stdout.write(`bugs: ${names.length} patches, ${failed} failures\n`);
  return failed === 0 && names.length > 0 ? 0 : 1;
}

if (import.meta.main) process.exitCode = await runBugs(process.argv.slice(2));
