// The fixture of the scenarios with durable steps. The queue is named "q", and its jobs "order".

import { queueWorld } from "./queue-world.ts";

export const day = 86_400_000;

export async function stepWorld({ brokers = 1, config = {}, options = {} } = {}) {
  const world = await queueWorld({ brokers, config });
  const { varve, run } = world;
  const queue = varve.queue("q", { steps: true, ...options });
  /** The names of the steps whose functions have been called. */
  const effects: string[] = [];
  const errors: Error[] = [];
  await run(queue.ready());
  return {
    ...world,
    queue,
    effects,
    errors,
    pass: (ms: number) => world.cluster.pass(ms),
    /** Runs a step that notes its call. */
    step: (job, name: string, effect = (_step): unknown => name, stepOptions = {}) =>
      job.step(
        name,
        (step) => {
          effects.push(name);
          return effect(step);
        },
        stepOptions,
      ),
    /** Starts a worker, and returns a function that stops it. */
    work(order, workOptions = {}) {
      const worker = queue.work({ order }, { onError: (error) => errors.push(error), ...workOptions });
      return () => {
        worker.close();
        return run(worker);
      };
    },
    add: (id?: string, addOptions = {}) => run(queue.add("order", null, { id, ...addOptions })),
    status: (ref) => run(queue.job(ref).status()),
  };
}
