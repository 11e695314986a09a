// The file of saved connection profiles, in the user's config directory.

import { existsSync, readFileSync, statSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { tryParseJson } from "@varve/model";
import { userConfigDirectory } from "@varve/runtime/node";
import { UsageError } from "../definition/command.ts";
import { connectionFlags } from "../definition/flag-tables.ts";
import { CommandError } from "../failures/failure.ts";
import { parsePath } from "../parsing/paths.ts";

/** A saved set of connection settings. Its paths are absolute. */
export interface Profile {
  readonly bootstrap: string;
  readonly tls?: boolean | undefined;
  readonly tlsCa?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly tlsServerName?: string | undefined;
  readonly user?: string | undefined;
  readonly passwordFile?: string | undefined;
  readonly password?: string | undefined;
  readonly mechanism?: (typeof connectionFlags.mechanism.choices)[number] | undefined;
  readonly tokenFile?: string | undefined;
  /** The data directory of the local cluster for which `varve up` maintains this profile, if any. */
  readonly dataDir?: string | undefined;
}

export interface Profiles {
  /** The path of the profiles file. Undefined if the environment names no home directory. */
  readonly path: string | undefined;
  readonly current: string | undefined;
  readonly byName: ReadonlyMap<string, Profile>;
}

type Environment = ReadonlyMap<string, string>;

const version = 1;

/**
 * Reads the saved connection profiles. A missing file has no profiles.
 * @throws {CommandError} if the file is invalid.
 */
export function readProfiles(environment: Environment): Profiles {
  const path = pathOf(environment);
  const text = path === undefined ? undefined : readIfReachable(path);
  if (text === undefined || text.trim() === "") return { path, current: undefined, byName: new Map() };
  const invalid = (problem: string) =>
    new CommandError("failed", `${path} ${problem}`, {
      help: "Repair or delete the file; VARVE_PROFILES_FILE names another.",
    });
  const content = tryParseJson(text.trim()) as {
    version?: unknown;
    current?: unknown;
    profiles?: Record<string, Profile>;
  };
  if (content === undefined) throw invalid("is not valid JSON");
  if (content?.version !== version) throw invalid("is not a profiles file of this version of varve");
  const byName = new Map(Object.entries(content.profiles ?? {}));
  for (const [name, profile] of byName)
    if (!isProfile(profile)) throw invalid(`has an invalid profile ${JSON.stringify(name)}`);
  return { path, current: typeof content.current === "string" ? content.current : undefined, byName };
}

/**
 * Saves the connection profiles to their file.
 * @throws {CommandError}
 */
export async function writeProfiles({ path, current, byName }: Profiles): Promise<void> {
  if (path === undefined) throw new UsageError(["there is no home directory for profiles; set VARVE_PROFILES_FILE"]);
  const { writeFiles } = await import("../files/write-files.ts");
  await writeFiles([
    { path, text: `${JSON.stringify({ version, current, profiles: Object.fromEntries(byName) }, undefined, 2)}\n` },
  ]);
}

export function withProfile(profiles: Profiles, name: string, profile: Profile): Profiles {
  return { ...profiles, byName: new Map(profiles.byName).set(name, profile) };
}

export function withoutProfile({ path, current, byName }: Profiles, name: string): Profiles {
  return {
    path,
    current: current === name ? undefined : current,
    byName: new Map([...byName].filter(([other]) => other !== name)),
  };
}

/**
 * Returns the profile with this name.
 * @throws {CommandError} if there is none.
 */
export function findProfile({ byName }: Profiles, name: string): Profile {
  const profile = byName.get(name);
  if (profile !== undefined) return profile;
  const help =
    byName.size === 0 ? "`varve profile add` saves one." : `The profiles are ${[...byName.keys()].sort().join(", ")}.`;
  throw new CommandError("notFound", `there is no profile ${JSON.stringify(name)}`, { help });
}

function pathOf(environment: Environment): string | undefined {
  const file = environment.get("VARVE_PROFILES_FILE");
  if (file) return parsePath("VARVE_PROFILES_FILE", file, { environment, say: () => {} });
  const fallback = userConfigDirectory((name) => environment.get(name));
  // The XDG specification has relative paths ignored.
  const directory = [environment.get("XDG_CONFIG_HOME"), fallback].find((path) => path && isAbsolute(path));
  return directory && join(directory, "varve", "profiles.json");
}

/**
 * Reads the profiles file, or returns undefined if it cannot be found. A service often inherits a HOME that it
 * cannot enter, which must not fail its commands.
 */
function readIfReachable(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  if (statSync(path).isDirectory()) throw new UsageError([`${path}: expected a file of profiles, found a directory`]);
  return readFileSync(path, "utf8");
}

function isProfile(profile: Profile | null): boolean {
  if (typeof profile?.bootstrap !== "string") return false;
  if (profile.mechanism !== undefined && !connectionFlags.mechanism.choices.includes(profile.mechanism)) return false;
  return Object.entries(profile).every(([key, value]) => typeof value === (key === "tls" ? "boolean" : "string"));
}
