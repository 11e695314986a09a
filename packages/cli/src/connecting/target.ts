// Decides which cluster a command connects to, and how: by flags, then variables, then a profile.

import { type Invocation, UsageError } from "../definition/command.ts";
import type { connectionFlags } from "../definition/flag-tables.ts";
import { findProfile, type Profile, readProfiles } from "./profile-file.ts";

export type TargetContext = Omit<Invocation<typeof connectionFlags>, "args" | "output">;

/** The connection settings from one source: flags, environment variables or a profile. */
export interface Settings extends Partial<Profile> {
  readonly token?: string | undefined;
}

export interface Target extends Settings {
  readonly bootstrap: string;
  readonly profile: string | undefined;
  /** A profile that was not applied, because the command names other brokers. */
  readonly ignoredProfile: string | undefined;
}

/**
 * Decides which cluster a command connects to, and how: by flags, then variables, then a profile.
 * @throws {UsageError} if the settings contradict each other.
 */
export function resolveTarget(context: TargetContext): Target {
  const { flags, sources, environment, say } = context;
  const given = [
    settingsFrom(context, "flag"),
    {
      ...settingsFrom(context, "environment"),
      password: environment.get("VARVE_PASSWORD") || undefined,
      token: environment.get("VARVE_TOKEN") || undefined,
    },
  ];
  const file = readProfiles(environment);
  const name = flags.profile ?? file.current;
  const profile = name === undefined ? undefined : findProfile(file, name);
  const isElsewhere =
    profile !== undefined && sources.has("bootstrap") && !isSubset(flags.bootstrap, profile.bootstrap);
  // An exported VARVE_PROFILE is as easy to forget as the current profile.
  const isExplicit = sources.get("profile") === "flag" || sources.get("profile") === sources.get("bootstrap");
  if (profile === undefined || (isElsewhere && !isExplicit))
    return { ...merge(given, {}), bootstrap: flags.bootstrap, profile: undefined, ignoredProfile: name };
  if (isElsewhere && sources.get("profile") === "flag" && sources.get("bootstrap") === "environment")
    say(`varve: warning: VARVE_BOOTSTRAP overrides the brokers of profile ${name}`);
  const bootstrap = sources.has("bootstrap") ? flags.bootstrap : profile.bootstrap;
  return { ...merge(given, profile), bootstrap, profile: name, ignoredProfile: undefined };
}

export function settingsFrom(
  { flags, sources }: Pick<TargetContext, "sources"> & { readonly flags: Omit<TargetContext["flags"], "profile"> },
  source: "flag" | "environment",
): Settings {
  const read = <Name extends keyof typeof flags>(name: Name) =>
    sources.get(name) === source ? flags[name] : undefined;
  return {
    tls: read("tls"),
    tlsCa: read("tls-ca"),
    tlsCert: read("tls-cert"),
    tlsKey: read("tls-key"),
    tlsServerName: read("tls-server-name"),
    user: read("user"),
    passwordFile: read("password-file"),
    mechanism: read("mechanism"),
    tokenFile: read("token-file"),
  };
}

/**
 * Merges connection settings from several sources.
 * @param given in order of precedence, all above the profile.
 * @throws {UsageError}
 */
export function merge(given: readonly Settings[], profile: Settings): Settings {
  const hasCertificate = first(given, "tlsCert") !== undefined || first(given, "tlsKey") !== undefined;
  const hasLogin = (first(given, "user") ?? first(given, "tokenFile") ?? first(given, "token")) !== undefined;
  const keepsCertificate = !hasCertificate && !hasLogin;
  const tlsLayers = [
    ...given,
    ...(first(given, "tls") === false
      ? []
      : [keepsCertificate ? profile : { ...profile, tlsCert: undefined, tlsKey: undefined }]),
  ];
  const [tlsCa, tlsCert, tlsKey, tlsServerName] = (["tlsCa", "tlsCert", "tlsKey", "tlsServerName"] as const).map(
    (key) => first(tlsLayers, key),
  );
  if ((tlsCert === undefined) !== (tlsKey === undefined)) throw new UsageError(["give both --tls-cert and --tls-key"]);
  const tls = first(tlsLayers, "tls") === true || (tlsCa ?? tlsCert ?? tlsServerName) !== undefined;
  return { tls, tlsCa, tlsCert, tlsKey, tlsServerName, ...loginOf(hasCertificate ? given : [...given, profile]) };
}

/**
 * Picks the login from several sources of settings. The first source that names one decides between a token and a
 * password.
 */
function loginOf(layers: readonly Settings[]): Settings {
  const hasPassword = (layer: Settings) => (layer.passwordFile ?? layer.password) !== undefined;
  const hasToken = (layer: Settings) => (layer.tokenFile ?? layer.token) !== undefined;
  const top = layers.find((layer) => layer.user !== undefined || hasPassword(layer) || hasToken(layer));
  if (top === undefined) return {};
  if (hasToken(top)) {
    if (top.user === undefined && !hasPassword(top)) return { tokenFile: top.tokenFile, token: top.token };
    throw new UsageError(["give either a token (--token-file, VARVE_TOKEN) or a user and password, not both"]);
  }
  const user = first(layers, "user");
  if (user === undefined) throw new UsageError(["a password needs a user; give --user or set VARVE_USER"]);
  // One user's password is never tried for another.
  const own = layers.filter((layer) => (layer.user ?? user) === user);
  const { passwordFile, password } = own.find(hasPassword) ?? {};
  return { user, passwordFile, password, mechanism: first(layers, "mechanism") };
}

function first<Key extends keyof Settings>(layers: readonly Settings[], key: Key): Settings[Key] | undefined {
  return layers.find((layer) => layer[key] !== undefined)?.[key];
}

function isSubset(addresses: string, of: string): boolean {
  const listOf = (text: string) => text.split(",").map((address) => address.trim().toLowerCase());
  return listOf(addresses).every((address) => listOf(of).includes(address));
}
