// `varve profile ls`: lists the saved profiles and marks the current one.

import { readProfiles } from "../../connecting/profile-file.ts";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { table } from "../../terminal/table.ts";
import { describeProfile } from "./describe.ts";

export async function run({ flags, environment, output, say }: Invocation<typeof formatFlags>): Promise<number> {
  const profiles = readProfiles(environment);
  const all = [...profiles.byName.keys()].sort().map((name) => describeProfile(profiles, name));
  const rows = all.map(({ current, name, bootstrap, tls, user, tokenFile, tlsCert }) => {
    const login = user ?? (tokenFile ? "(token)" : tlsCert ? "(certificate)" : "-");
    return [current ? "*" : "", name, bootstrap, tls ? "yes" : "no", login];
  });
  if (flags.format === "json") output.json(all);
  else if (all.length === 0) say("there are no profiles; `varve profile add` saves one");
  else output.print(table(["CURRENT", "NAME", "BOOTSTRAP", "TLS", "LOGIN"], rows));
  return 0;
}
