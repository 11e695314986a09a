// Which workloads and events a seed has. As in swarm testing (Groce et al., 2012), each has only a few of them.

import { Random } from "@varve/sim";
import type { ProductEvent } from "./event.ts";
import { allCommands } from "./events/commands.ts";
import { allEvents } from "./events/index.ts";
import { stalledRejoin } from "./events/stalled-rejoin.ts";
import type { Workload } from "./workload.ts";
import { ageingWorkloads, allWorkloads } from "./workloads/index.ts";

const workloads = [...allWorkloads, ...ageingWorkloads];
/** Makes a seed's nodes call each other. */
const threeNodes: ProductEvent = {
  name: "three-nodes",
  cost: "nothing",
  nodeCounts: [3],
  start: () => ({ async run() {} }),
};
/** The last three are never drawn, and must be named. */
const events = [...allEvents, allCommands, threeNodes, stalledRejoin];

export interface Plan {
  readonly workloads: readonly Workload[];
  readonly events: readonly ProductEvent[];
}

/** The chance that a seed has a feature, by the feature's name. */
export type Chances = Readonly<Record<string, number>>;

/** Draws at least one workload and one event. Each has a random stream of its own, so a new one changes few of the seeds. */
export function drawPlan(seed: number, chances: Chances): Plan {
  const random = new Random(seed, "plan");
  const draw = <Module extends { readonly name: string }>(modules: readonly Module[]) => {
    const allowed = modules.filter(({ name }) => name in chances);
    const some = allowed.filter(({ name }) => random.stream(name).chance(chances[name]!));
    return some.length > 0 ? some : [random.pick(allowed)];
  };
  return { workloads: draw(workloads), events: draw(allEvents) };
}

export const featureNames: readonly string[] = namesOf({ workloads, events });

/** @param names of `featureNames`. */
export function planOf(names: readonly string[]): Plan {
  const isNamed = ({ name }: { readonly name: string }) => names.includes(name);
  return { workloads: workloads.filter(isNamed), events: events.filter(isNamed) };
}

export function namesOf(plan: Plan): string[] {
  return [...plan.workloads, ...plan.events].map(({ name }) => name);
}
