// Pauses or resumes a mirror, and prints the result.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { findMirror } from "./status.ts";

export type PauseFlags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags;

export async function setPaused(invocation: Invocation<PauseFlags>, isPaused: boolean): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const name = await withCluster(invocation, async ({ admin: { mirrors } }) => {
    const found = findMirror(await mirrors.list({ signal }), args[0]!);
    await mirrors[isPaused ? "pause" : "resume"](found.name, { signal });
    return found.name;
  });
  if (flags.format === "json") output.json({ name, isPaused });
  else output.print(`${isPaused ? "paused" : "resumed"} mirror ${name}`);
  return 0;
}
