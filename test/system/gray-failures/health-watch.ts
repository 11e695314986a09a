// Polls a cluster's health and ISRs during a trial, prints each change, and checks them against the fault.

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterHealth, HealthFinding } from "@varve/api";
import type { PartitionDescription, Varve } from "@varve/client";
import { healthProblems, healthWarnings } from "@varve/client/tooling";
import type { NodeId } from "@varve/model";
import type { Fault, Scene } from "./faults.ts";
import { topic } from "./load/steady-load.ts";
import { until } from "./trial.ts";
import type { VarveSubject } from "./varve-subject.ts";

const unhealthyCode = 7;
const intervalMs = 1_000;
const timeoutMs = 10_000;

export class HealthWatch implements Disposable {
  #health: ClusterHealth | undefined;
  /** The first finding with which health has blamed each node. */
  readonly #blames = new Map<NodeId, HealthFinding>();
  #partitions: readonly PartitionDescription[] | undefined;
  #commandErrors: readonly string[] = [];
  #isOver = false;
  readonly #print: (text: string) => void;

  constructor({ admin }: Varve, print: (text: string) => void) {
    this.#print = print;
    void this.#poll(async (signal) => {
      const health = await admin.describeHealth({ signal });
      this.#health = health;
      for (const finding of health.findings ?? [])
        if (isBlame(finding) && !this.#blames.has(finding.brokerId)) this.#blames.set(finding.brokerId, finding);
      const problems = healthProblems(health).map(({ what }) => what);
      const lines = [
        ...(problems.length === 0 ? ["healthy"] : problems),
        ...healthWarnings(health).map(({ what }) => `warning: ${what}`),
      ];
      return [`active controller: ${health.controllerId}`, ...lines.map((line) => `health: ${line}`)];
    });
    void this.#poll(async (signal) => {
      const { partitions } = await admin.describeTopic(topic, { signal });
      this.#partitions = partitions;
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
    const expectedCode = fault.isWarning ? 0 : unhealthyCode;
    for (; !this.#isOver && this.#commandErrors.length > 0; await sleep(intervalMs))
      this.#commandErrors = await subject.runHealthCommand(scene.sick).then(
        ({ exitCode, health }) =>
          exitCode === expectedCode ? errorsIn(health, fault, scene) : [`exits with ${exitCode}`],
        (error: unknown) => [`fails with ${error}`],
      );
  }

  /** Lists where the latest responses differ from what the fault calls for. */
  unmet(fault: Fault, scene: Scene): readonly string[] {
    const isInSync = this.#partitions?.some(({ inSyncReplicas }) => inSyncReplicas.includes(scene.sick)) ?? true;
    const isLeading = this.#partitions?.some(({ leader }) => leader === scene.sick) ?? true;
    return [
      ...errorsIn(this.#health, fault, scene).map((what) => `health ${what}`),
      ...this.#commandErrors.map((what) => `\`varve cluster health\` ${what}`),
      ...(fault.leavesIsr && isInSync ? [`node ${scene.sick} stays in an ISR`] : []),
      ...(fault.stopsLeading && isLeading ? [`node ${scene.sick} still leads`] : []),
    ];
  }

  /** Call it after the fault. Lists each good node that health has ever blamed, and the problems that outlast `withinMs`. */
  async finalErrors(fault: Fault, scene: Scene, withinMs: number): Promise<readonly string[]> {
    this.#health = undefined;
    const problems = () => (this.#health ? healthProblems(this.#health).map(({ what }) => what) : ["no response"]);
    await until(() => problems().length === 0, withinMs);
    const wrong = [...this.#blames.values()].filter(({ brokerId }) => !suspectsOf(fault, scene).includes(brokerId));
    return [
      ...wrong.map(({ what }) => `health blamed a good node: ${what}`),
      ...problems().map((what) => `health after the fault: ${what}`),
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

/** A warning about a disk or a CPU may be true of any node, since all share this machine. */
function isBlame({ kind, severity }: HealthFinding): boolean {
  return kind === "node-link" || (kind.startsWith("node-") && severity === "problem");
}

/** The nodes that health may name. */
function suspectsOf({ blamesEitherEnd }: Fault, { sick, peers }: Scene): readonly NodeId[] {
  return blamesEitherEnd ? [sick, peers[0]!] : [sick];
}

/** Health must name the sick node for the right cause, and no good node. */
function errorsIn(health: ClusterHealth | undefined, fault: Fault, scene: Scene): readonly string[] {
  const { findings: kinds } = fault;
  const suspects = suspectsOf(fault, scene);
  const { findings = [], brokers = [], controllers = [] } = health ?? {};
  // A node that says that it is cut off makes no claim about the controllers that it cannot reach.
  const unreached = health?.view?.isCutOff ? [] : controllers.filter(({ isUp }) => !isUp);
  const down = [...brokers.filter(({ isFenced }) => isFenced), ...unreached];
  const named = [...findings, ...down.map(({ id }) => ({ kind: "down", brokerId: id }))];
  const errors = named
    .filter(({ kind, brokerId }) => /^(node-|down$)/.test(kind) && !suspects.includes(brokerId))
    .map(({ kind, brokerId }) => `reports ${kind} for the good node ${brokerId}`);
  if (kinds !== undefined && !named.some(({ kind, brokerId }) => kinds.includes(kind) && suspects.includes(brokerId)))
    errors.push(`does not report ${kinds.join(" or ")} for node ${suspects.join(" or ")}`);
  return errors;
}
