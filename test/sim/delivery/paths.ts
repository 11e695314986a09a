// The queue paths that a batch of delivery seeds should take. The run's summary counts each.

import type { World } from "@varve/sim";

export const deliveryPaths = [
  "job id used again after its window",
  "duplicate got its original's result",
  "job kept beyond its retention",
  "finished jobs deleted by age",
  "job removed by a retention rule",
  "job accepted on a replicated topic",
  "job lost with a replicated topic's tail",
  "redriven job delivered",
  "forwarded redrive mark delivered",
  "worker killed by a job",
  "crash beside another job",
  "leader killed right after a job's send or start",
  "suspect delivered alone",
  "poison job dead-lettered",
  "job dead-lettered by a fault while alone",
  "job interrupted by close",
  "job interrupted by a signal",
  "delivery count reused after an interruption",
  "job cancelled",
  "job expired",
  "waiting job replaced",
  "job held behind a running one",
  "parent got its children's results",
  "late accept confirmed",
  "repeated accept confirmed",
  "highly compressed job delivered",
] as const;

export type DeliveryPath = (typeof deliveryPaths)[number];

export function countPath(world: World, path: DeliveryPath): void {
  world.trace.count(`queue: ${path}`);
}
