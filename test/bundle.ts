// Before the first test: the bundle of `varve`, where the sources have changed. Otherwise every file that starts a server would make one.

import { join } from "node:path";
import { freshProgramOf } from "../scripts/program.mjs";

export default function setUp(): void {
  freshProgramOf(join(import.meta.dirname, ".."), "varve");
}
