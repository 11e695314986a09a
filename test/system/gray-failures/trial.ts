// Takes a cluster under load through one fault, and measures each phase. The cluster may be Varve or Kafka.

import { setTimeout as sleep } from "node:timers/promises";
import type { NodeId } from "@varve/model";
import { brokers } from "../cycles/layout.ts";
import type { Fault, Processes, Role, Scene } from "./faults.ts";
import type { Span, Waits } from "./load/flow.ts";
import type { Audit, SteadyLoad } from "./load/steady-load.ts";
import type { Machines } from "./machines/machines.ts";

/** A running cluster with its load. */
export interface Subject extends AsyncDisposable {
  readonly machines: Machines;
  readonly processes: Processes;
  readonly load: SteadyLoad;
  activeController(): Promise<NodeId>;
  /** Whether every partition of the load has a full ISR and its preferred leader. */
  isRestored(): Promise<boolean>;
}

export interface TrialOptions {
  /** How long the load runs before anything is measured. Default: 3 s, after which acks are still slow. */
  readonly warmUpMs?: number;
  /** How long the fault lasts at least. */
  readonly faultMs: number;
  /** Lists what has yet to happen during the fault, which lasts up to `patienceMs` longer for it. */
  readonly unmet?: (lastingFromMs: number) => readonly string[];
  readonly patienceMs?: number;
  /** How long the cluster may take to be restored after the fault. */
  readonly restoreMs: number;
  readonly onPhase?: (phase: Phase) => void;
}

/** `onset` is the fault's first 15 s, or its first period if it relapses. `lasting` is the rest of it. */
export const phases = ["before", "onset", "lasting", "healed"] as const;
export type Phase = (typeof phases)[number];

export interface TrialResult extends Audit {
  /** The waits of each flow, by its name. */
  readonly waits: Readonly<Record<string, Readonly<Record<Phase, Waits>>>>;
  /** How many sends failed. */
  readonly failed: number;
  readonly violations: readonly string[];
}

/** The warm-up goes on while the load is further behind than this. */
const backlogMsMax = 2_000;
const beforeMs = 4_000;
/** How long the load goes on after the cluster is restored. */
const afterMs = 2_000;
/** Only catches hangs. */
const settleMsMax = 60_000;

export async function sceneOf(subject: Subject, role: Role): Promise<Scene> {
  const controller = await subject.activeController();
  const others = brokers.filter((nodeId) => nodeId !== controller);
  const [sick, ...peers] = role === "controller" ? [controller, ...others] : [...others, controller];
  return { machines: subject.machines, processes: subject.processes, sick: sick!, peers };
}

export async function runTrial(
  subject: Subject,
  fault: Fault,
  scene: Scene,
  options: TrialOptions,
): Promise<TrialResult> {
  const { load } = subject;
  const violations: string[] = [];
  const spans = new Map<Phase, Span>();
  const during = async (phase: Phase, wait: (fromMs: number) => Promise<unknown>) => {
    const fromMs = performance.now();
    options.onPhase?.(phase);
    await wait(fromMs);
    spans.set(phase, { fromMs, toMs: performance.now() });
  };
  await sleep(options.warmUpMs ?? 3_000);
  const recentStalls = () => load.stalls(performance.now() - backlogMsMax);
  if (!(await until(() => recentStalls().length === 0, settleMsMax)))
    throw new Error(`before the fault, ${recentStalls().join("; ")}`);
  await during("before", () => sleep(beforeMs));

  // What is in flight when a fault strikes belongs to the phase of that strike.
  const leadMs = 500;
  const periodMs = fault.rhythm?.everyMs ?? 0;
  const onsetMs = periodMs > 1_000 ? periodMs : 15_000 + leadMs;
  const ending = new AbortController();
  const observe = async () => {
    await during("onset", () => sleep(onsetMs));
    await during("lasting", async (fromMs) => {
      await sleep(Math.max(0, options.faultMs + leadMs - onsetMs));
      const unmet = () => options.unmet?.(fromMs) ?? [];
      await until(() => unmet().length === 0, options.patienceMs ?? 0);
      violations.push(...unmet().map((what) => `during the fault, ${what}`));
    });
    ending.abort();
  };
  await Promise.all([observe(), sleep(leadMs).then(() => sustain(fault, scene, ending.signal))]);

  await during("healed", async () => {
    if (!(await until(() => subject.isRestored().catch(() => false), options.restoreMs)))
      violations.push(`${options.restoreMs / 1_000} s after the fault, ISRs or leaders are not restored`);
    await sleep(afterMs);
  });
  load.stop();
  await until(() => load.flows.every((flow) => flow.pendingCount === 0), settleMsMax);
  const waits = load.flows.map((flow) => [
    flow.name,
    Object.fromEntries([...spans].map(([phase, span]) => [phase, flow.waitsIn(span)])),
  ]);
  for (const { name, errors, pendingCount } of load.flows) {
    if (errors.length > 0) violations.push(`${errors.length} ${name} failed, first with ${errors[0]}`);
    if (pendingCount > 0) violations.push(`${pendingCount} ${name} never finished`);
  }
  const audit = await load.audit();
  if (audit.lost > 0) violations.push(`${audit.lost} acked records are lost`);
  if (audit.duplicated > 0) violations.push(`${audit.duplicated} records are stored twice, such as ${audit.duplicate}`);
  return {
    ...audit,
    waits: Object.fromEntries(waits),
    failed: load.flows.flatMap((flow) => flow.errors).length,
    violations,
  };
}

/** Keeps the fault up, in its rhythm if it has one, and heals it once the signal aborts. */
async function sustain(fault: Fault, scene: Scene, signal: AbortSignal): Promise<void> {
  const { onMs, everyMs } = fault.rhythm ?? { onMs: 2 ** 30, everyMs: 2 ** 30 };
  const wait = (delayMs: number) => sleep(delayMs, undefined, { signal }).catch(() => {});
  while (!signal.aborted) {
    await fault.inject(scene);
    await wait(onMs);
    if (fault.heal === undefined) scene.machines.heal();
    else fault.heal(scene);
    await wait(everyMs - onMs);
  }
}

/** Polls the condition. @returns whether it held in time. */
export async function until(condition: () => boolean | Promise<boolean>, withinMs: number): Promise<boolean> {
  for (const endMs = performance.now() + withinMs; !(await condition()); await sleep(250))
    if (performance.now() >= endMs) return false;
  return true;
}
