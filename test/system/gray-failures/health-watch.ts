// Polls a cluster's health and ISRs during a trial, prints each change, and checks them against the fault.

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterHealth } from "@varve/api";
import type { Varve } from "@varve/client";
import { healthProblems, healthWarnings } from "@varve/client/tooling";
import type { NodeId } from "@varve/model";
import type { Fault, Scene } from "./faults.ts";
import { topic } from "./load/steady-load.ts";

const intervalMs = 1_000;
const timeoutMs = 10_000;

export class HealthWatch implements Disposable {
  #health: ClusterHealth | undefined;
  /** The nodes that are in any ISR of the load's topic. */
  #inSync: ReadonlySet<NodeId> | undefined;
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

  /** Lists where the latest responses differ from what the fault calls for. */
  unmet({ findings: kinds, blamesEitherEnd, leavesIsr }: Fault, { sick, peers }: Scene): readonly string[] {
    const suspects = blamesEitherEnd ? [sick, peers[0]!] : [sick];
    const { findings = [], brokers = [] } = this.#health ?? {};
    const named = [
      ...findings,
      ...brokers.filter(({ isFenced }) => isFenced).map(({ id }) => ({ kind: "down", brokerId: id })),
    ];
    const unmet = named
      .filter(({ kind, brokerId }) => /^(node-|down$)/.test(kind) && !suspects.includes(brokerId))
      .map(({ kind, brokerId }) => `health reports ${kind} for the good node ${brokerId}`);
    if (kinds !== undefined && !named.some(({ kind, brokerId }) => kinds.includes(kind) && suspects.includes(brokerId)))
      unmet.push(`health does not report ${kinds.join(" or ")} for node ${suspects.join(" or ")}`);
    if (leavesIsr && this.#inSync?.has(sick) !== false) unmet.push(`node ${sick} stays in an ISR`);
    return unmet;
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
