// Runs a procedure of several steps a few times, each time on new resources. Each write of the workload is one step.
// A step that fails or is killed is repeated, also on the next cluster, as an operator would repeat a command.

import { sleep } from "@varve/runtime";
import type { Random } from "@varve/sim";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { removeAll } from "./resources.ts";

export interface Round {
  /** The names of the round's topics, groups and queues are this one, or start with it and a dot. */
  readonly name: string;
  /** Draws the round's options. */
  readonly random: Random;
  readonly costs: RunContext["costs"];
  /** Records how the guarantee is broken. */
  report(problems: readonly string[]): void;
}

/** A step must be safe to repeat. It throws while its work is incomplete, and fails the seed if that lasts. */
export type Step = (client: Client) => Promise<unknown>;

export interface Procedure extends Pick<Workload, "name" | "guarantee"> {
  /** Keeps the round's topics from the events that change topics. */
  readonly hasFixedTopics?: true;
  stepsOf(round: Round): readonly Step[];
}

const roundsMax = 3;
/** The longest pause between two rounds, which spreads them over a seed's events. */
const pauseMsMax = 8_000;
/** Covers the session of a killed member. */
const waitMsMax = 10_000;
const pollMs = 100;

export function inRounds(procedure: Procedure): Workload {
  const { name, guarantee } = procedure;
  return { name, guarantee, start: (context) => runOf(procedure, context) };
}

function runOf({ stepsOf, hasFixedTopics }: Procedure, context: RunContext): WorkloadRun {
  const { costs, random, nowMs } = context;
  const names: string[] = [];
  const problems: string[] = [];
  let current: { readonly startMs: number; readonly steps: Step[] } | undefined;
  let nextRoundMs = 0;
  let finishedCount = 0;

  function startRound(): void {
    const name = `${context.name}${hasFixedTopics ? "-" : "."}${names.length}`;
    names.push(name);
    const report = (found: readonly string[]) => void problems.push(...found.map((what) => `in ${name}, ${what}`));
    current = { startMs: nowMs(), steps: [...stepsOf({ name, random: random.stream(name), costs, report })] };
  }

  async function runStep(client: Client): Promise<void> {
    // A round whose earlier steps may be undone proves nothing.
    if (current === undefined || costs.hasLostSince(current.startMs)) startRound();
    const { steps } = current!;
    const step = steps[0]!;
    await step(client);
    // A killed process can still finish a step that its successor has begun again.
    if (steps[0] === step) steps.shift();
    if (current?.steps.length !== 0) return;
    current = undefined;
    finishedCount += 1;
    nextRoundMs = nowMs() + random.below(pauseMsMax);
  }

  return {
    async setUp() {},
    async write(client) {
      if (current !== undefined || (finishedCount < roundsMax && nowMs() >= nextRoundMs)) await runStep(client);
    },
    async finish(client) {
      while (current !== undefined || finishedCount === 0) await runStep(client);
    },
    check: async () => problems,
    async remove(client) {
      for (const name of names) await removeAll(client, name);
    },
  };
}

/** @throws if there are problems, so that the step is repeated. */
export function repeatIf(problems: readonly string[]): void {
  if (problems.length > 0) throw new Error(problems.join("; "));
}

/** Waits for a while until there are no problems. @throws if some are left, so that the step is repeated. */
export async function awaitThat({ ports, signal }: Client, problemsOf: () => readonly string[]): Promise<void> {
  for (let waitedMs = 0; waitedMs < waitMsMax && problemsOf().length > 0; waitedMs += pollMs)
    await sleep(ports.clock, pollMs, signal);
  repeatIf(problemsOf());
}
