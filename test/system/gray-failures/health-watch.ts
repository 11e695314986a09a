// Polls a cluster's health and ISRs during a trial, prints each change, and checks them against the fault.

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterHealth } from "@varve/api";
import type { Varve } from "@varve/client";
import { healthProblems, healthWarnings } from "@varve/client/tooling";
import type { NodeId } from "@varve/model";
import type { Fault, Scene } from "./faults.ts";
import { topic } from "./load/steady-load.ts";
import type { VarveSubject } from "./varve-subject.ts";

const unhealthyCode = 7;
const intervalMs = 1_000;
const timeoutMs = 10_000;

export class HealthWatch implements Disposable {
  #health: ClusterHealth | undefined;
  /** The nodes that are in any ISR of the load's topic. */
  #inSync: ReadonlySet<NodeId> | undefined;
  #commandErrors: readonly string[] = [];
  #isOver = false;
  readonly #print: (text: string) => void;

  constructor({ admin }: Varve, print: (text: string) => void) {
    this.#print = print;
    void this.#poll(async (signal) => {
      const health = await admin.describeHealth({ signal });
      this.#health = health;
      const problems = healthProblems(health).map(({ what }) => what);
      const lines = [
        ...(problems.length === 0 ? ["healthy"] : problems),
        ...healthWarnings(health).map(({ what }) => `warning: ${what}`),
      ];
      return [`active controller: ${health.controllerId}`, ...lines.map((line) => `health: ${line}`)];
    });
    void this.#poll(async (signal) => {
      const { partitions } = await admin.describeTopic(topic, { signal });
      this.#inSync = new Set(partitions.flatMap(({ inSyncReplicas }) => inSyncReplicas));
      const states = partitions.map(
        ({ leader, inSyncReplicas }) => `${leader ?? "-"}/${inSyncReplicas.toSorted().join("")}`,
      );
      return [`leader/ISR: ${states.join(" ")}`];
    });
  }

  /** Runs `varve cluster health` through the sick node, until it reports the fault. */
  async checkCommand(subject: VarveSubject, fault: Fault, scene: Scene): Promise<void> {
    if (fault.findings === undefined) return;
    this.#commandErrors = ["has not ended"];
    for (; !this.#isOver && this.#commandErrors.length > 0; await sleep(intervalMs))
      this.#commandErrors = await subject.runHealthCommand(scene.sick).then(
        ({ exitCode, health }) =>
          exitCode === unhealthyCode ? errorsIn(health, fault, scene) : [`exits with ${exitCode}`],
        (error: unknown) => [`fails with ${error}`],
      );
  }

  /** Lists where the latest responses differ from what the fault calls for. */
  unmet(fault: Fault, scene: Scene): readonly string[] {
    return [
      ...errorsIn(this.#health, fault, scene).map((what) => `health ${what}`),
      ...this.#commandErrors.map((what) => `\`varve cluster health\` ${what}`),
      ...(fault.leavesIsr && this.#inSync?.has(scene.sick) !== false ? [`node ${scene.sick} stays in an ISR`] : []),
    ];
  }

  [Symbol.dispose](): void {
    this.#isOver = true;
  }

  async #poll(describe: (signal: AbortSignal) => Promise<readonly string[]>): Promise<void> {
    // A finding whose only change is a measured time is not printed again.
    const withoutTimes = (line: string) => line.replaceAll(/[\d.,]+ ?(m?s\b|%)/g, "");
    for (let known: readonly string[] = []; !this.#isOver; await sleep(intervalMs)) {
      const lines = await describe(AbortSignal.timeout(timeoutMs)).catch((error: unknown) => [`no response: ${error}`]);
      for (const line of lines) if (!this.#isOver && !known.includes(withoutTimes(line))) this.#print(line);
      known = lines.map(withoutTimes);
    }
  }
}

/** Health must name the sick node for the right cause, and no good node. */
function errorsIn(
  health: ClusterHealth | undefined,
  { findings: kinds, blamesEitherEnd }: Fault,
  scene: Scene,
): readonly string[] {
  const suspects = blamesEitherEnd ? [scene.sick, scene.peers[0]!] : [scene.sick];
  const { findings = [], brokers = [], controllers = [] } = health ?? {};
  const down = [...brokers.filter(({ isFenced }) => isFenced), ...controllers.filter(({ isUp }) => !isUp)];
  const named = [...findings, ...down.map(({ id }) => ({ kind: "down", brokerId: id }))];
  const errors = named
    .filter(({ kind, brokerId }) => /^(node-|down$)/.test(kind) && !suspects.includes(brokerId))
    .map(({ kind, brokerId }) => `reports ${kind} for the good node ${brokerId}`);
  if (kinds !== undefined && !named.some(({ kind, brokerId }) => kinds.includes(kind) && suspects.includes(brokerId)))
    errors.push(`does not report ${kinds.join(" or ")} for node ${suspects.join(" or ")}`);
  return errors;
}
