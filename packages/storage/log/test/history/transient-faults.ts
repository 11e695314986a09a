// Injects periods of transient disk errors (no descriptors, no space), which lose no data, and
// delays single operations so that others overtake them.

import { type DiskOnly, healthyDisk, type Random } from "@varve/sim";
import type { FaultPeriod, Step } from "./steps.ts";

/** Fault periods during startup and shutdown. */
export interface Rejections {
  /** For the duration of each startup. */
  readonly openings: readonly (FaultPeriod | undefined)[];
  /** From the beginning of each clean shutdown. */
  readonly closing: FaultPeriod | undefined;
}

const spellMs = [2, 20, 200, 1_500] as const;
/** How many startups may have faults. */
const incarnationsMax = 6;

/** @returns the steps with fault periods inserted. A third of all histories get none. */
export function drawRejections(
  random: Random,
  steps: readonly Step[],
): { readonly steps: readonly Step[]; readonly rejections: Rejections } {
  const often = random.pick([0, 0, 0.05, 0.1, 0.2, 0.3]);
  if (often === 0) return { steps, rejections: { openings: [], closing: undefined } };
  const kind = random.pick(["too-many-files", "too-many-files", "no-space", "both"] as const);
  const draw = (): FaultPeriod => drawSpell(random, kind);
  return {
    steps: steps.flatMap((step): readonly Step[] =>
      random.chance(often) ? [{ kind: "refuse", period: draw() }, step] : [step],
    ),
    rejections: {
      openings: Array.from({ length: incarnationsMax }, () => (random.chance(0.3) ? draw() : undefined)),
      closing: random.chance(0.3) ? draw() : undefined,
    },
  };
}

function drawSpell(random: Random, kind: "too-many-files" | "no-space" | "both"): FaultPeriod {
  const often = random.pick([0.05, 0.2, 0.5, 1]);
  return {
    tooManyFiles: kind === "no-space" ? 0 : often,
    noSpace: kind === "too-many-files" ? 0 : often,
    syncWantsRoom: kind === "too-many-files" || random.chance(0.7) ? 0 : often / 20,
    stalls: random.pick([0, 0.05, 0.3]),
    ms: random.pick(spellMs),
  };
}

/** Reads take long enough for a log to change beside them. */
const calmDisk = { ...healthyDisk, readMs: 2, stallMs: 50 };

/** Starts a fault period, which lasts until `endRejections`. */
export function beginRejections({ disk }: DiskOnly, { ms: _, ...faults }: FaultPeriod): void {
  disk.faults = { ...calmDisk, ...faults };
}

export function endRejections({ disk }: DiskOnly): void {
  disk.faults = calmDisk;
}

export function isRejecting({ disk }: DiskOnly): boolean {
  return disk.faults.tooManyFiles + disk.faults.noSpace + disk.faults.syncWantsRoom > 0;
}

/** The number of errors injected so far. */
export function rejectionsOf({ trace }: DiskOnly): number {
  const count = (what: string) => trace.counts.get(`disk.fault.${what}`) ?? 0;
  return count("refused-too-many-files") + count("refused-no-space") + count("sync-wants-room");
}
