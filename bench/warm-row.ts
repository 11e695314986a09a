// The parts of rows that drive Varve and its peers from this process, on systems that stay up.

import { connect, type Varve } from "@varve/client";
import { startCluster } from "./cluster-processes.ts";
import type { Measure } from "./figures.ts";
import { spawnProbedBroker } from "./probed-broker.ts";
import type { Row, RunContext, Samples } from "./row.ts";

export const atLeast = (unit: string, ratio: number): Measure => ({ unit, goal: { kind: "ratio at least", ratio } });

/** A row on systems that stay up for all of its pairs, of which the first two are not timed. */
export function warmRow(
  row: Pick<Row, "name" | "about" | "measures" | "pairs">,
  start: (resources: AsyncDisposableStack, context: RunContext) => Promise<(at: number) => Promise<Samples>>,
): Row {
  return {
    pairs: 5,
    ...row,
    longSeconds: 2,
    async open(context) {
      await using resources = new AsyncDisposableStack();
      const pair = await start(resources, context);
      for (let at = 0; at < (context.isQuick ? 0 : 2); at++) await pair(at);
      const owned = resources.move();
      return { pair, close: () => owned.disposeAsync() };
    },
  };
}

export async function startVarve(resources: AsyncDisposableStack, directory: string, nodes: number): Promise<Varve> {
  const bootstrap =
    nodes === 1
      ? resources.use(await spawnProbedBroker({ directory })).address
      : resources.adopt(await startCluster({ directory }), (cluster) => cluster.end()).bootstrap;
  return resources.use(await connect(bootstrap));
}

/** Runs `lanes` loops for a time. @param step returns how many operations it did. @returns operations per second. */
export async function rateOf(lanes: number, seconds: number, stepOf: () => () => Promise<number>): Promise<number> {
  const startMs = performance.now();
  let count = 0;
  const lane = async (step: () => Promise<number>) => {
    while (performance.now() < startMs + 1_000 * seconds) {
      const done = await step();
      count += done;
    }
  };
  await Promise.all(Array.from({ length: lanes }, () => lane(stepOf())));
  return count / ((performance.now() - startMs) / 1_000);
}
