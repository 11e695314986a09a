// Runs lasting faults against three real nodes. It prints what clients and health see, and checks progress
// and health while each fault lasts. Needs root, `ip`, `iptables`, `cc` and Python's confluent-kafka.

import { join, resolve } from "node:path";
import process from "node:process";
import { formatTally, nothing } from "../../runner/tally.ts";
import { countOf, parseFlags, usageError } from "../../support/flags.ts";
import { brokers } from "../cycles/layout.ts";
import { whyNoLibrdkafka } from "../cycles/librdkafka.ts";
import { inOwnNetwork, whyNoNamespaces } from "../cycles/network.ts";
import { ScratchDirectory } from "../cycles/scratch-directory.ts";
import { extractRelease, lastRelease } from "../upgrade/release.ts";
import { type Fault, faults, type Role, roles } from "./faults.ts";
import { HealthWatch } from "./health-watch.ts";
import { readBacklog } from "./load/sdk-load.ts";
import { Machines } from "./machines/machines.ts";
import { type Phase, phases, runTrial, sceneOf, type TrialResult } from "./trial.ts";
import { startVarve, type VarveOptions } from "./varve-subject.ts";

const usage = `node test/system/gray-failures/main.ts FAULT… | all
  --on ROLE,…      what the sick node is: ${roles.join(", ")} (default: leader)
  --seconds N      how long a fault lasts at least (default: 24)
  --patience N     how many more seconds it lasts while a check is unmet (default: 60)
  --commit COMMIT  runs the server and SDK of that commit
  --older ID,…     only these nodes run that commit (default: the last release), as in a rolling upgrade;
                   node 3 is then the active controller, and in the other roles node 1 is sick
  --checkout DIR   runs the server of that checkout
  --logs           also prints the nodes' log lines and the SDK's warnings

${faults.map(({ name, about }) => `  ${name.padEnd(28)}${about}`).join("\n")}`;

const { values: flags, positionals: names } = parseFlags(usage, {
  allowPositionals: true,
  options: {
    on: { type: "string", default: "leader" },
    seconds: { type: "string", default: "24" },
    patience: { type: "string", default: "60" },
    commit: { type: "string" },
    older: { type: "string" },
    checkout: { type: "string" },
    logs: { type: "boolean", default: false },
  },
});
const faultMs = countOf("seconds", flags.seconds) * 1_000;
const patienceMs = countOf("patience", flags.patience) * 1_000;
const older = flags.older?.split(",").map(Number);
if (older !== undefined && (older.length >= brokers.length || !older.every((nodeId) => brokers.includes(nodeId))))
  usageError(`--older takes one or two of the nodes ${brokers.join(", ")}`);
/** Outlasts the quiet period of a node that has relapsed twice. */
const restoreMs = 150_000;

/** @returns the violations. */
async function check(fault: Fault, role: Role, release: Omit<VarveOptions, "log">): Promise<readonly string[]> {
  const startMs = performance.now();
  const note = (text: string) => print(`${((performance.now() - startMs) / 1_000).toFixed(1).padStart(6)} s  ${text}`);
  const log = (source: string, text: string) => flags.logs && note(`${source}: ${text}`);
  using machines = new Machines();
  await using subject = await startVarve(machines, fault, { ...release, log });
  const scene = await sceneOf(subject, role);
  if (role === "follower") await subject.makeFollower(scene.sick);
  using health = new HealthWatch(subject.observer, note);
  let backlogProblems = fault.readsBacklog ? ["the backlog is not read"] : [];
  const onPhase = (phase: Phase) => {
    if (phase === "lasting" && older === undefined) void health.checkCommand(subject, fault, scene);
    note(`--- ${phase}${phase === "onset" ? `, on node ${scene.sick}` : ""}`);
  };
  const inject = async () => {
    await fault.inject(scene);
    if (fault.readsBacklog)
      readBacklog(subject.observer).then(
        () => (backlogProblems = []),
        (error: unknown) => (backlogProblems = [`reading the backlog failed: ${error}`]),
      );
  };
  const unmet = (fromMs: number) => [
    ...(fault.mayStall ? [] : subject.load.stalls(fromMs)),
    ...backlogProblems,
    ...health.unmet(fault, scene),
  ];
  const result = await runTrial(subject, { ...fault, inject }, scene, {
    faultMs,
    patienceMs,
    restoreMs,
    unmet,
    onPhase,
  });
  printResult(result);
  return [
    ...result.violations,
    ...(await subject.checkPlantedState()),
    ...(await health.finalErrors(fault, scene, restoreMs)),
    ...subject.crashes,
  ];
}

function printResult({ waits, acked, lost, duplicated, failed }: TrialResult): void {
  const printRow = (label: string, cells: readonly string[]) =>
    print(label.padEnd(26) + cells.map((cell) => cell.padStart(16)).join(""));
  printRow("median / longest wait, ms", phases);
  for (const [name, flow] of Object.entries(waits))
    printRow(
      name,
      phases.map((phase) => `${Math.round(flow[phase].medianMs)} / ${Math.round(flow[phase].longestMs)}`),
    );
  print(`${acked} records acked, ${lost} lost, ${duplicated} stored twice; ${failed} sends failed`);
}

async function main(): Promise<number> {
  const unknown = (what: string) => usageError(`unknown ${what}\nusage: ${usage}`);
  const chosen = names.flatMap((name) =>
    name === "all" ? faults : (faults.find((fault) => fault.name === name) ?? unknown(`fault ${name}`)),
  );
  const chosenRoles = flags.on.split(",").map((name) => roles.find((role) => role === name) ?? unknown(`role ${name}`));
  using directory = new ScratchDirectory();
  const commit = flags.commit ?? (older && lastRelease.commit);
  const release = commit === undefined ? undefined : await extractRelease(directory.path, commit);
  const script =
    flags.checkout === undefined ? release?.cli : join(resolve(flags.checkout), "packages/cli/src/main.ts");
  const options: Omit<VarveOptions, "log"> =
    older === undefined
      ? { scriptOf: () => script, connect: release?.connect }
      : { scriptOf: (nodeId) => (older.includes(nodeId) ? script : undefined), controllerId: brokers.at(-1) };
  const tally = { ...nothing };
  for (const fault of chosen) {
    for (const role of chosenRoles) {
      print(`\n=== ${fault.name} on a ${role}: ${fault.about}`);
      const violations = await check(fault, role, options).catch((error: Error) => [`${error.stack}`]);
      for (const what of violations) print(`FAILED: ${what}`);
      tally[violations.length === 0 ? "passed" : "failed"] += 1;
    }
  }
  print(formatTally(tally));
  return tally.failed === 0 ? 0 : 1;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

const obstacle = names.length === 0 ? `usage: ${usage}` : (whyNoNamespaces() ?? whyNoLibrdkafka());
if (obstacle !== undefined) usageError(obstacle);
process.exit(inOwnNetwork() ?? (await main()));
