// `varve profile show`: prints a profile's settings under their flag names.

import { readProfiles } from "../../connecting/profile-file.ts";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { CommandError } from "../../failures/failure.ts";
import { table } from "../../terminal/table.ts";
import { describeProfile } from "./describe.ts";

export async function run({ args, flags, environment, output }: Invocation<typeof formatFlags>): Promise<number> {
  const profiles = readProfiles(environment);
  const name = args[0] ?? profiles.current;
  if (name === undefined)
    throw new CommandError("notFound", "no profile is current", { help: "Name one; `varve profile ls` lists them." });
  const description = describeProfile(profiles, name);
  const { hasSavedPassword, ...fields } = description;
  const rows = Object.entries({ ...fields, password: hasSavedPassword ? "(saved)" : undefined }).flatMap(
    ([key, value]) => (value === undefined ? [] : [[key.replaceAll(/[A-Z]/g, "-$&").toLowerCase(), String(value)]]),
  );
  if (flags.format === "json") output.json(description);
  else output.print(table(["SETTING", "VALUE"], rows));
  return 0;
}
