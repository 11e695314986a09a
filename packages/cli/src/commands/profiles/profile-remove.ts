// `varve profile rm`: deletes a profile.

import { findProfile, readProfiles, withoutProfile, writeProfiles } from "../../connecting/profile-file.ts";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";

export async function run({ args, flags, environment, output }: Invocation<typeof formatFlags>): Promise<number> {
  const name = args[0]!;
  const profiles = readProfiles(environment);
  findProfile(profiles, name);
  await writeProfiles(withoutProfile(profiles, name));
  const wasCurrent = profiles.current === name;
  if (flags.format === "json") output.json({ name, deleted: true, wasCurrent });
  else output.print(`profile ${name} deleted${wasCurrent ? "; no profile is current now" : ""}`);
  return 0;
}
