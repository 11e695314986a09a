// `varve profile use`: sets or clears the current profile.

import { findProfile, readProfiles, writeProfiles } from "../../connecting/profile-file.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import type { useFlags } from "./flags.ts";

export async function run({
  args,
  flags,
  environment,
  output,
}: Invocation<typeof formatFlags & typeof useFlags>): Promise<number> {
  const [name] = args;
  if (flags.none === (name !== undefined)) throw new UsageError(["give either a profile name or --none"]);
  const profiles = readProfiles(environment);
  const profile = name === undefined ? undefined : findProfile(profiles, name);
  if (name !== profiles.current) await writeProfiles({ ...profiles, current: name });
  if (flags.format === "json") output.json({ current: name ?? null });
  else
    output.print(
      profile === undefined ? "no profile is current" : `the current profile is ${name}, for ${profile.bootstrap}`,
    );
  return 0;
}
