// `varve profile add`: saves connection flags, after checking the files that they name.

import { statSync } from "node:fs";
import { resolve } from "node:path";
import { askPassword, loadTls } from "../../connecting/credentials.ts";
import { type Profile, readProfiles, withProfile, writeProfiles } from "../../connecting/profile-file.ts";
import { merge, settingsFrom } from "../../connecting/target.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import { readSecretFile } from "../../files/read-secret.ts";
import { describeProfile } from "./describe.ts";
import type { AddFlags } from "./flags.ts";

export async function run(invocation: Invocation<AddFlags>): Promise<number> {
  const { args, flags, environment, output } = invocation;
  const name = args[0]!;
  if (!/^\w[\w.-]{0,63}$/.test(name))
    throw new UsageError(["a profile name has up to 64 letters, digits, dots, dashes and underscores"]);
  if (!flags.force && readProfiles(environment).byName.has(name))
    throw new CommandError("failed", `profile ${name} already exists`, { help: "--force replaces it." });
  const profile = await profileOf(invocation);
  // Read again, because the file may have changed during a prompt.
  const added = withProfile(readProfiles(environment), name, profile);
  const profiles = flags.use ? { ...added, current: name } : added;
  await writeProfiles(profiles);
  const usage =
    profiles.current === name
      ? "it is the current profile"
      : `use it with --profile ${name}, or \`varve profile use ${name}\``;
  if (flags.format === "json") output.json(describeProfile(profiles, name));
  else output.print(`saved profile ${name} for ${profile.bootstrap} in ${profiles.path}; ${usage}`);
  return 0;
}

async function profileOf(invocation: Invocation<AddFlags>): Promise<Profile> {
  const { flags, environment, signal } = invocation;
  if (!flags.bootstrap.split(",").every((address) => /^[^\s/@]+:\d{1,5}$/.test(address.trim())))
    throw new UsageError(["--bootstrap must list addresses as host:port"]);
  const settings = merge([settingsFrom(invocation, "flag"), settingsFrom(invocation, "environment")], {});
  const { user } = settings;
  if (flags["save-password"] && (user === undefined || settings.passwordFile !== undefined))
    throw new UsageError(["--save-password needs --user, and no --password-file"]);
  const files = Object.fromEntries(
    (["tlsCa", "tlsCert", "tlsKey", "passwordFile", "tokenFile"] as const).map((key) => [
      key,
      settings[key] && lastingPath(settings[key]),
    ]),
  );
  await loadTls(settings, signal);
  for (const path of [settings.passwordFile, settings.tokenFile])
    if (path !== undefined) await readSecretFile(path, signal);
  const password = flags["save-password"]
    ? environment.get("VARVE_PASSWORD") || (await askPassword(user!, signal))
    : undefined;
  return { bootstrap: flags.bootstrap, ...settings, ...files, password };
}

/**
 * Returns the absolute path under which a profile stores a file. Symbolic links are not resolved, since a mounted
 * secret is rotated by changing its link.
 */
function lastingPath(path: string): string {
  if (!statSync(path).isFile())
    throw new UsageError([`${path} is not a regular file, so a profile cannot read it later`]);
  return resolve(path);
}
