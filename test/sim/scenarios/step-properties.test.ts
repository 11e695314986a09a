// Generated handlers give the result of a plain model, wherever they are interrupted.
// `VARVE_TEST_SEED` draws other handlers and interruptions.

import { connect, type QueueJob } from "@varve/client";
import { type Clock, sleep } from "@varve/runtime";
import { Random, type SimNode } from "@varve/sim";
import { expect, test } from "vitest";
import { inSmallWorld, type SmallWorld } from "./small-world.ts";
import { type Calls, generateProgram, modelResult, type Program, stepAttempts } from "./step-programs.ts";

const seed = Number(process.env.VARVE_TEST_SEED ?? 1);
const jobCount = 16;
const interruptionsMax = 15;
const lockMs = 1_000;
const options = { steps: true, lockMs, retry: { attempts: 100, backoffMs: 20, backoffMsMax: 100 } } as const;

/** What the deliveries of one job have seen. */
class Observed {
  readonly problems: string[] = [];
  readonly winners = new Map<string, number>();
  /** Each call of a step's function, as its name and attempt. */
  readonly attempts: string[] = [];
  /** The outcomes in the order in which the first delivery to get that far got them. */
  readonly #outcomes: { readonly name: string; readonly text: string }[] = [];

  /** @param mayInterrupt is called before and after each attempt, and at each new outcome. */
  callsOf(job: QueueJob, clock: Clock, mayInterrupt: () => void): Calls {
    const known = new Set(this.#outcomes.map(({ name }) => name));
    let count = 0;
    const note = (name: string, value: unknown) => {
      const text = `${name}: ${JSON.stringify(value)}`;
      if (count === this.#outcomes.length) mayInterrupt();
      this.#outcomes[count] ??= { name, text };
      const first = this.#outcomes[count++]!;
      if (first.text !== text) this.problems.push(`a delivery got ${text} in place of ${first.text}`);
    };
    const noted = <Value>(name: string, call: Promise<Value>) => {
      call.then(
        (value) => note(name, value),
        (error) => note(name, error.message),
      );
      return call;
    };
    return {
      step: async ({ name, durationMs, failures }) => {
        const run = async ({ attempt }) => {
          if (known.has(name)) this.problems.push(`${name} ran in a delivery that began after its outcome`);
          const call = this.attempts.push(`${name}/${attempt}`);
          mayInterrupt();
          if (durationMs > 0) await sleep(clock, durationMs);
          mayInterrupt();
          if (attempt <= failures) throw new Error(`call ${call}`);
          return { name, call };
        };
        return (await noted(name, job.step(name, run, { retry: { attempts: stepAttempts } }))).name;
      },
      sleep: (name, durationMs) => noted(name, job.sleep(name, durationMs)),
      waitFor: (event, options) => noted(options.name, job.waitFor(event, options)),
      race: async (name, branches) => {
        const { at, value } = await Promise.race(branches.map(async (run, at) => ({ at, value: await run() })));
        note(name, at);
        this.winners.set(name, at);
        return value;
      },
    };
  }
}

interface Victim {
  readonly small: SmallWorld;
  readonly node: SimNode;
  /** Closes the worker, or kills its process, and starts another. */
  replace(how: "close" | "kill"): Promise<void>;
}

const interruptions: Record<string, ((victim: Victim) => unknown) | undefined> = {
  "nothing interrupts them": undefined,
  "workers are killed": ({ replace }) => replace("kill"),
  "workers close": ({ replace }) => replace("close"),
  "responses are lost"({ small: { world, broker }, node }) {
    world.network.cut(broker.name, node.name, "one");
    world.after(30, () => {
      world.network.breakConnections("heard", node.name);
      world.network.heal(broker.name, node.name);
    });
  },
  "workers freeze for longer than their locks": ({ node }) => node.pause(2 * lockMs),
  // The worker learns of that only at its next renewal, and meanwhile competes with the job's next delivery.
  "the broker restarts, and forgets its locks": ({ small }) => small.server.kill("process"),
};

test.each(Object.keys(interruptions))("generated handlers give the model's results when %s", async (how) => {
  const interrupt = interruptions[how];
  const random = new Random(seed, how);
  const jobs = Array.from({ length: jobCount }, () => ({ program: generateProgram(random), observed: new Observed() }));
  const results: unknown[] = [];
  let interruptionCount = 0;
  await inSmallWorld(seed, async (small) => {
    const { world, varve, ports } = small;
    let quietUntilMs = 0;
    async function startWorker(node: SimNode): Promise<void> {
      const ports = node.boot();
      const client = await connect("broker:7070", { ports, onWarning() {} });
      let isReplaced = false;
      async function replace(how: "close" | "kill"): Promise<void> {
        isReplaced = true;
        if (how === "close") await Promise.all([worker.close(), worker]);
        node.kill("process");
        await startWorker(node);
      }
      function mayInterrupt(): void {
        if (!interrupt || isReplaced || interruptionCount === interruptionsMax || world.nowMs < quietUntilMs) return;
        if (!random.chance(0.2)) return;
        interruptionCount += 1;
        quietUntilMs = world.nowMs + 300;
        world.after(random.pick([0, 0.3, 1, 3]), () => void interrupt({ small, node, replace }));
      }
      const order = (job: QueueJob) => {
        const { program, observed } = jobs[job.data as number]!;
        return program.run(observed.callsOf(job, ports.clock, mayInterrupt));
      };
      const worker = client.queue("q", options).work({ order }, { concurrency: 8, onError() {} });
    }
    const queue = varve.queue("q", options);
    async function runJob({ events }: Program, at: number): Promise<unknown> {
      await sleep(ports.clock, random.below(3_000));
      const job = await queue.add("order", at, at % 2 === 0 ? { id: `${at}` } : {});
      const send = async ([event, sent]: readonly [string, readonly string[]]) => {
        for (const data of sent) await sleep(ports.clock, random.below(1_500)).then(() => job.notify(event, data));
      };
      await Promise.all([...events].map(send));
      // Less than the minute after which a job that may be busy is delivered again, which would hide a lost wake.
      return job.result({ timeoutMs: 50_000 }).catch((error) => (/ after 3 attempts/.test(error) ? "failed" : error));
    }
    await world.run(queue.ready());
    await world.run(Promise.all(["one", "two"].map((name) => startWorker(world.node(name)))));
    results.push(...(await world.run(Promise.all(jobs.map(({ program }, at) => runJob(program, at))))));
    expect(small.serverErrors).toEqual([]);
  });
  expect(jobs.flatMap(({ observed }) => observed.problems)).toEqual([]);
  expect(results).toEqual(
    await Promise.all(jobs.map(({ program, observed }) => modelResult(program, observed.winners))),
  );
  const repeats = jobs.flatMap(({ observed: { attempts } }) =>
    attempts.filter((one, at) => attempts.indexOf(one) < at),
  );
  if (interrupt === undefined || how === "workers close") expect(repeats).toEqual([]);
  if (interrupt !== undefined) expect(interruptionCount).toBeGreaterThan(2);
});
