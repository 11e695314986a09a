// Standbys under load and faults. `main.ts` runs more seeds.

import { test } from "vitest";
import { runMirrorSeed } from "./seed.ts";

test.each([1, 2])("seed %i: promotions and returns keep every offset, and skip no work", runMirrorSeed);
