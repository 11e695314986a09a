// Runs before each test file: a slab is overwritten on release, so that a use after release fails.

import { slabs } from "@varve/runtime";

slabs.poison();
