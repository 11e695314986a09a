// The profile through which the CLI reaches a secure local cluster. It is never made current.

import { existsSync, realpathSync } from "node:fs";
import { securityFilesOf } from "@varve/local-cluster";
import {
  type Profiles,
  readProfiles,
  withoutProfile,
  withProfile,
  writeProfiles,
} from "../../connecting/profile-file.ts";

type Environment = ReadonlyMap<string, string>;

/**
 * Saves a connection profile for a secure local cluster. It logs in with the admin's certificate, so it survives a
 * password change.
 * @returns its name: `local`, or `local-2` and so on if that is taken.
 */
export async function saveLocalProfile(
  directory: string,
  bootstrap: string,
  environment: Environment,
): Promise<string> {
  const profiles = readProfiles(environment);
  const dataDir = realpathSync(directory);
  const { caFile, certFile, keyFile } = securityFilesOf(dataDir);
  const name = nameOf(profiles, dataDir) ?? freeName(profiles);
  await writeProfiles(
    withProfile(profiles, name, { bootstrap, tls: true, tlsCa: caFile, tlsCert: certFile, tlsKey: keyFile, dataDir }),
  );
  return name;
}

export async function removeLocalProfile(directory: string, environment: Environment): Promise<void> {
  const profiles = readProfiles(environment);
  const name = nameOf(profiles, realpathSync(directory));
  if (name !== undefined) await writeProfiles(withoutProfile(profiles, name));
}

/** Whether a command without connection flags would use a profile, or fail to read the profiles. */
export function hasDefaultProfile(environment: Environment): boolean {
  try {
    return Boolean(environment.get("VARVE_PROFILE") || readProfiles(environment).current);
  } catch {
    return true;
  }
}

function nameOf({ byName }: Profiles, dataDir: string): string | undefined {
  return [...byName].find(([, profile]) => profile.dataDir === dataDir)?.[0];
}

/**
 * Picks a name for a local cluster's profile: `local`, `local-2` and so on. The name of a deleted cluster's
 * profile is reused, unless that is the current profile.
 */
function freeName({ byName, current }: Profiles): string {
  for (let number = 1; ; number++) {
    const name = number === 1 ? "local" : `local-${number}`;
    const profile = byName.get(name);
    if (profile === undefined) return name;
    if (name !== current && profile.dataDir !== undefined && !existsSync(securityFilesOf(profile.dataDir).directory))
      return name;
  }
}
