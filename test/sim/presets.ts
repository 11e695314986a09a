// The presets of `npm run sim`, which say what a seed may draw. Each is also a flag of that command.

import { type FileSystem, Random } from "@varve/sim";
import { ageingSeed } from "./ageing/run.ts";
import { drawPlainClusterConfiguration } from "./cluster-configuration.ts";
import { drawConfiguration } from "./configuration.ts";
import { deepSeed } from "./deep-seed.ts";
import { drawDeliveryConfiguration } from "./delivery/configuration.ts";
import { drawAmqpConfiguration, drawMqttConfiguration, drawQueuesConfiguration } from "./gateways/configuration.ts";
import { drawKafkaConfiguration } from "./kafka/configuration.ts";
import { allEvents } from "./product/events/index.ts";
import { type Chances, drawPlan, planOf } from "./product/plan.ts";
import { productSeed } from "./product/run.ts";
import { ageingWorkloads, liveWorkloads, operatingWorkloads, portableWorkloads } from "./product/workloads/index.ts";
import { statefulPipelines } from "./product/workloads/state.ts";
import { drawSecureConfiguration } from "./security/configuration.ts";
import type { SeedPlan } from "./seed-plan.ts";
import { drawTieredConfiguration } from "./tiered/configuration.ts";

const each = (modules: readonly { readonly name: string }[], chance: number): Chances =>
  Object.fromEntries(modules.map(({ name }) => [name, chance]));

/** The workloads whose state a copy must keep in step with their records. */
const copied: Chances = {
  log: 0.3,
  groups: 0.6,
  table: 0.3,
  transactions: 0.8,
  pipeline: 0.6,
  work: 0.4,
  "queue-object": 0.3,
};

/** Faults meet every other event, which matters more than any other pair of events. */
const product: Chances = {
  ...each(portableWorkloads, 0.1),
  ...each(operatingWorkloads, 0.07),
  ...each(liveWorkloads, 0.12),
  ...each(allEvents, 0.22),
  faults: 0.45,
  "node-outage": 0.18,
  "fenced-creation": 0.16,
};

/** A mixed preset draws workloads and events. A feature without a chance is never drawn. */
export const mixedPresets = {
  product,
  windows: { ...product, faults: 0.8 },
  "case-insensitive": product,
  backups: { ...copied, restore: 1, "heavy-load": 1, faults: 0.6 },
  mirrors: { ...copied, "long-transaction": 0.3, return: 1, "heavy-load": 0.5, faults: 0.7 },
  state: { ...each(statefulPipelines, 0.15), table: 0.3, faults: 1, "heavy-load": 1, "changed-settings": 0.7 },
  gray: { ...each(portableWorkloads, 0.04), ...each(statefulPipelines, 0.005), "gray-failure": 1, "rising-level": 0.1 },
  ageing: {
    ...each(portableWorkloads, 0.08),
    ...each(statefulPipelines, 0.01),
    ...each(ageingWorkloads, 0.15),
    "access-control": 1,
  },
} as const satisfies Record<string, Chances>;

/** A deep preset keeps one cluster busy for minutes, also under the faults of disks and clocks. */
const deepPresets = {
  broker: drawConfiguration,
  cluster: drawPlainClusterConfiguration,
  kafka: drawKafkaConfiguration,
  secure: drawSecureConfiguration,
  delivery: drawDeliveryConfiguration,
  mqtt: drawMqttConfiguration,
  tiered: drawTieredConfiguration,
  amqp: drawAmqpConfiguration,
  queues: drawQueuesConfiguration,
} as const;

export type MixedPreset = keyof typeof mixedPresets;
export type DeepPreset = keyof typeof deepPresets;
export type Preset = MixedPreset | DeepPreset;

export const presets = Object.keys({ ...mixedPresets, ...deepPresets }) as readonly Preset[];

export function isMixed(preset: Preset): preset is MixedPreset {
  return preset in mixedPresets;
}

/** @param features of a mixed preset, in place of those that the seed draws. */
export function planSeed(seed: number, preset: Preset, features?: readonly string[]): SeedPlan {
  if (!isMixed(preset)) return deepSeed(deepPresets[preset](new Random(seed, "configuration")));
  const plan = features === undefined ? drawPlan(seed, mixedPresets[preset]) : planOf(features);
  if (preset === "ageing") return ageingSeed(plan);
  return { ...productSeed(plan), fileSystem: fileSystemOf(seed, preset) };
}

function fileSystemOf(seed: number, preset: MixedPreset): FileSystem {
  if (preset === "windows") return seed % 2 === 0 ? "windows-no-flush" : "windows";
  return preset === "case-insensitive" ? preset : "posix";
}
