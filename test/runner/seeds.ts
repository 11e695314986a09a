// The simulator seeds that CI runs: the first of most presets in every run, and the others in the part `more-seeds`.

import type { Preset } from "../sim/presets.ts";

export interface SeedSample {
  /** The sample's name in `npm test -- NAME` and in times.tsv. */
  readonly name: string;
  readonly preset: Preset;
  readonly first: number;
  readonly last: number;
}

const samples: readonly (readonly [name: string, preset: Preset, inEveryRun: number, inAll: number])[] = [
  ["sim seeds", "broker", 0, 21],
  ["sim clusters", "cluster", 1, 20],
  ["sim delivery", "delivery", 1, 10],
  ["sim mqtt", "mqtt", 1, 3],
  ["sim amqp", "amqp", 1, 2],
  ["sim queues", "queues", 0, 2],
  ["sim tiered", "tiered", 1, 2],
  ["sim kafka", "kafka", 1, 3],
  ["sim secure", "secure", 0, 2],
  ["sim product", "product", 2, 20],
  ["sim windows", "windows", 1, 6],
  ["sim case-insensitive", "case-insensitive", 0, 2],
  ["sim backups", "backups", 1, 4],
  ["sim mirrors", "mirrors", 1, 4],
  ["sim state", "state", 1, 4],
  ["sim gray", "gray", 1, 15],
  ["sim ageing", "ageing", 0, 3],
];

export const firstSeeds: readonly SeedSample[] = samples
  .filter(([, , inEveryRun]) => inEveryRun > 0)
  .map(([name, preset, last]) => ({
    name,
    preset,
    first: 1,
    last,
  }));

export const laterSeeds: readonly SeedSample[] = samples.map(([name, preset, inEveryRun, last]) => ({
  name: `${name} from ${inEveryRun + 1}`,
  preset,
  first: inEveryRun + 1,
  last,
}));
