// The process that takes one new cluster through one fault, in a network namespace of its own.
// Its argument is a `Cell` as JSON, and it prints a `TrialResult` as JSON.

import { inOwnNetwork } from "../../test/system/cycles/network.ts";
import { faults, type Role } from "../../test/system/gray-failures/faults.ts";
import { Machines } from "../../test/system/gray-failures/machines/machines.ts";
import { runTrial, sceneOf } from "../../test/system/gray-failures/trial.ts";
import { startVarve } from "../../test/system/gray-failures/varve-subject.ts";
import type { System } from "../versus/cluster.ts";
import { startKafka } from "./kafka-subject.ts";

export interface Cell {
  readonly system: System;
  readonly fault: string;
  readonly role: Exclude<Role, "follower">;
  /** Set it where the waits before the fault are a baseline. */
  readonly warmUpMs?: number;
  readonly faultMs: number;
  /** How long the node may take to lead again; 0 if its return is not measured. */
  readonly restoreMs: number;
}

async function main(cell: Cell): Promise<number> {
  const fault = faults.find(({ name }) => name === cell.fault)!;
  using machines = new Machines();
  await using subject = await (cell.system === "Kafka"
    ? startKafka(machines, fault)
    : startVarve(machines, fault, { log() {} }));
  const result = await runTrial(subject, fault, await sceneOf(subject, cell.role), cell);
  if (cell.restoreMs > 0 && !(await subject.isRestored())) throw new Error("the node has not returned");
  const { failed, lost, duplicated, violations } = result;
  // A send that fails at once would count as a short wait.
  if (cell.system === "Varve" && failed + lost + duplicated > 0) throw new Error(violations.join("; "));
  process.stdout.write(JSON.stringify(result));
  return 0;
}

process.exit(inOwnNetwork() ?? (await main(JSON.parse(process.argv[2]!))));
