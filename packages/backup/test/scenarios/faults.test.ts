// Backups under load and faults, restored onto another number of nodes under faults. VARVE_FAULT_SEEDS and
// VARVE_FIRST_SEED choose the seeds.

import { test } from "vitest";
import { runBackupSeed } from "./seed.ts";

const firstSeed = Number(process.env.VARVE_FIRST_SEED ?? 1);
const seeds = Array.from({ length: Number(process.env.VARVE_FAULT_SEEDS ?? 2) }, (_, at) => firstSeed + at);

test.each(seeds)("seed %i: the restored cluster is consistent, and has what was acked", runBackupSeed);
