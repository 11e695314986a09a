// Generates handlers with steps, and runs them on plain promises as the model of what a worker must return.

import type { Random } from "@varve/sim";

const dayMs = 86_400_000;
export const stepAttempts = 3;

export interface StepPlan {
  readonly name: string;
  readonly durationMs: number;
  /** How many attempts fail. From `stepAttempts` on, the step does. */
  readonly failures: number;
}

/** What a program runs on: a delivery of a job, or the model. */
export interface Calls {
  step(plan: StepPlan): Promise<unknown>;
  sleep(name: string, durationMs: number): Promise<unknown>;
  waitFor(event: string, options: { readonly name: string; readonly timeoutMs: number }): Promise<unknown>;
  race(name: string, branches: readonly (() => Promise<unknown>)[]): Promise<unknown>;
}

type Part = (calls: Calls) => Promise<unknown>;

export interface Program {
  readonly run: Part;
  /** By name, the data of the events that the job must be sent, in order. */
  readonly events: ReadonlyMap<string, readonly string[]>;
}

export function generateProgram(random: Random): Program {
  const events = new Map<string, readonly string[]>();

  function step(name: string): Part {
    const durationMs = random.pick([0, 0, 0, 5, 100, 700]);
    const plan = { name, durationMs, failures: random.pick([0, 0, 0, 0, 0, 1, 2, stepAttempts]) };
    return (calls) => calls.step(plan);
  }

  function sleep(name: string): Part {
    const durationMs = random.pick([0, 5, 100, 700]);
    return (calls) => calls.sleep(name, durationMs).then(() => "slept");
  }

  /** A loop that takes the events of one name, and may then wait in vain for one more. */
  function waits(event: string): Part {
    const sent = Array.from({ length: random.below(3) }, (_, at) => `${event}#${at}`);
    const count = sent.length + (sent.length === 0 || random.chance(0.3) ? 1 : 0);
    events.set(event, sent);
    return async (calls) => {
      const got: unknown[] = [];
      for (let at = 0; at < count; at += 1)
        got.push(await calls.waitFor(event, { name: `${event}#${at}`, timeoutMs: at < sent.length ? dayMs : 100 }));
      return got;
    };
  }

  function sequence(parts: readonly Part[]): Part {
    return async (calls) => {
      const values: unknown[] = [];
      for (const part of parts) values.push(await part(calls));
      return values;
    };
  }

  /** Each branch catches its errors, so that a race always has a winner. Some have a branch that cannot win. */
  function race(name: string, parts: readonly Part[]): Part {
    const all = random.chance(0.3) ? [(calls: Calls) => calls.sleep(`${name}.never`, dayMs), ...parts] : parts;
    return (calls) =>
      calls.race(
        name,
        all.map((part) => () => part(calls).catch(() => "failed")),
      );
  }

  function guarded([body, onError, last]: readonly Part[]): Part {
    return async (calls) => {
      try {
        return await body!(calls);
      } catch {
        return ["caught", await onError!(calls)];
      } finally {
        await last?.(calls);
      }
    };
  }

  function generate(name: string, depth: number): Part {
    if (depth === 0 || random.chance(0.15)) return random.pick([step, step, step, sleep, waits])(name);
    const parts = Array.from({ length: random.integer(2, 3) }, (_, at) => generate(`${name}.${at}`, depth - 1));
    const all = (): Part => (calls) => Promise.all(parts.map((part) => part(calls)));
    return random.pick([() => sequence(parts), all, () => race(name, parts), () => guarded(parts)])();
  }

  return { run: generate("p", random.integer(2, 3)), events };
}

/**
 * Runs a program without a queue, and without time. Interruptions may decide a race, so the model is told its winner.
 * @returns the result, "failed", or "stuck" if the program cannot end with these winners.
 */
export function modelResult({ run, events }: Program, winners: ReadonlyMap<string, number>): Promise<unknown> {
  const never = new Promise<never>(() => {});
  const left = new Map([...events].map(([name, sent]) => [name, [...sent]]));
  const result = run({
    step: async ({ name, failures }) => (failures < stepAttempts ? name : Promise.reject(new Error(name))),
    sleep: async (_, durationMs) => (durationMs < dayMs ? undefined : never),
    waitFor: async (event) => left.get(event)!.shift() ?? null,
    race: (name, branches) => branches[winners.get(name) ?? -1]?.() ?? never,
  });
  return Promise.race([result.catch(() => "failed"), new Promise((resolve) => setImmediate(resolve, "stuck"))]);
}
