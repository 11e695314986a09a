// Validates the TLS and access control settings. Their files are checked when the server starts.

import { isLoopback, type ServerConfig, type ServerConfigKey, superUsersOf, userNameProblem } from "@varve/model";
import { oidcProblems } from "./oidc.ts";

/** Names the security settings that a listener on a non-loopback address would lack; undefined if it lacks none. */
export function missingSecurity(config: ServerConfig): string | undefined {
  const missing = [
    config["tls.cert.file"] === "" ? "tls.cert.file" : config["tls.required"] ? undefined : "tls.required=true",
    config["access.control"] === "enforce" ? undefined : "access.control=enforce",
  ].filter((setting) => setting !== undefined);
  return missing.join(" and ") || undefined;
}

export function securityProblems(config: ServerConfig): readonly string[] {
  return [...dependencyProblems(config), ...accessProblems(config), ...jwksProblems(config), ...oidcProblems(config)];
}

const jwksKey = "sasl.oauthbearer.jwks.endpoint.url";
const jwksCaKey = "sasl.oauthbearer.jwks.endpoint.ca.file";

/** Pairs of security settings: if the first is given, the second must be too. */
const dependencies: readonly (readonly [ServerConfigKey, ServerConfigKey])[] = [
  ["tls.cert.file", "tls.key.file"],
  ["tls.key.file", "tls.cert.file"],
  ["tls.ca.file", "tls.cert.file"],
  ["tls.client.ca.file", "tls.cert.file"],
  ["tls.cluster.cert.file", "tls.cert.file"],
  ["tls.cluster.cert.file", "tls.cluster.key.file"],
  ["tls.cluster.key.file", "tls.cluster.cert.file"],
  [jwksKey, "tls.cert.file"],
  [jwksKey, "sasl.oauthbearer.expected.issuer"],
  [jwksCaKey, jwksKey],
];

function* dependencyProblems(config: ServerConfig): Generator<string> {
  const isSet = (key: ServerConfigKey) => String(config[key]) !== "";
  for (const [key, needed] of dependencies) if (isSet(key) && !isSet(needed)) yield `${key} needs ${needed}`;
  if (isSet("tls.cert.file") && isSet("controller.quorum.voters") && !isSet("tls.ca.file")) {
    yield "tls.ca.file is needed in a multi-node cluster with TLS, so that the nodes can verify each other";
  }
}

function* accessProblems(config: ServerConfig): Generator<string> {
  const superUsers = superUsersOf(config);
  for (const name of superUsers) {
    const problem = userNameProblem(name);
    if (problem !== undefined) yield `super.users: ${problem}`;
  }
  if (config["access.control"] !== "off") {
    if (superUsers.length === 0)
      yield "access.control needs super.users, such as User:admin, who can create the first users and ACLs";
    return;
  }
  // Each of these suggests that the operator believes the node to be protected.
  for (const key of [
    "super.users",
    "super.user.password.file",
    "tls.client.ca.file",
    jwksKey,
    "console.oidc.issuer",
    "audit.log.file",
  ] as const) {
    if (config[key].length > 0)
      yield `${key} has no effect while access.control is off; set it to enforce or permissive`;
  }
}

function* jwksProblems(config: ServerConfig): Generator<string> {
  if (config[jwksKey] === "") return;
  const url = URL.canParse(config[jwksKey]) ? new URL(config[jwksKey]) : undefined;
  const isLocal = url?.protocol === "http:" && isLoopback(url.hostname.replace(/^\[|\]$/g, ""));
  if (url?.protocol !== "https:" && url?.protocol !== "file:" && !isLocal)
    yield `${jwksKey} must be an https: or file: URL, or http: on loopback`;
  else if (url?.protocol !== "https:" && config[jwksCaKey] !== "") yield `${jwksCaKey} applies only to an https: URL`;
  const claimKey = "sasl.oauthbearer.audience.claim.name";
  if (config["sasl.oauthbearer.expected.audience"].length === 0) {
    yield `${jwksKey} needs sasl.oauthbearer.expected.audience; for tokens without an aud claim, also set ${claimKey}`;
  }
  if (config[claimKey] === "") yield `${claimKey} must not be empty`;
}
