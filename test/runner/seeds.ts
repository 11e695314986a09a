// The simulator seeds of every CI run.

import type { SeedKind } from "../sim/run-seed.ts";

export interface SeedSample {
  readonly kind: SeedKind;
  /** The sample holds the seeds from 1 to this number. */
  readonly count: number;
}

/** The samples, each under its name in `npm test -- NAME` and in times.tsv. */
export const seedSamples: Readonly<Record<string, SeedSample>> = {
  "sim seeds": { kind: "broker", count: 21 },
  "sim clusters": { kind: "cluster", count: 20 },
  "sim delivery": { kind: "delivery", count: 10 },
  "sim mqtt": { kind: "mqtt", count: 3 },
  "sim amqp": { kind: "amqp", count: 2 },
  "sim queues": { kind: "queues", count: 2 },
  "sim tiered": { kind: "tiered", count: 2 },
  "sim kafka": { kind: "kafka", count: 3 },
  "sim secure": { kind: "secure", count: 2 },
};
