// Vitest global setup: rebuilds a stale `varve` bundle once, instead of in every test file.

import { join } from "node:path";
import { freshProgramOf } from "../../scripts/program.mjs";

export default function setUp(): void {
  freshProgramOf(join(import.meta.dirname, "../.."), "varve");
}
