// `varve mirror resume`.

import type { Invocation } from "../../definition/command.ts";
import { type PauseFlags, setPaused } from "./set-paused.ts";

export function run(invocation: Invocation<PauseFlags>): Promise<number> {
  return setPaused(invocation, false);
}
