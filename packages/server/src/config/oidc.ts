// Parses and validates the settings of console logins through OpenID Connect.

import { isLoopback, type ServerConfig, type ServerConfigKey, serverConfigTable, userNameProblem } from "@varve/model";

const issuerKey = "console.oidc.issuer";
const redirectKey = "console.oidc.redirect.url";
const rulesKey = "console.oidc.group.principals";
const requiredKeys = [
  "console.oidc.client.id",
  redirectKey,
  rulesKey,
  "console.oidc.groups.claim.name",
  "console.oidc.person.claim.name",
] as const;

/** Parses `GROUP=User:NAME`. Both parts are empty if the rule has another form. */
export function parseGroupRule(rule: string): { readonly group: string; readonly user: string } {
  const [, group = "", user = ""] = /^(.+?)=User:(.+)$/.exec(rule) ?? [];
  return { group, user };
}

export function* oidcProblems(config: ServerConfig): Generator<string> {
  if (config[issuerKey] === "") {
    for (const key of Object.keys(serverConfigTable) as ServerConfigKey[]) {
      if (
        key.startsWith("console.oidc.") &&
        String(serverConfigTable[key].default) === "" &&
        String(config[key]) !== ""
      )
        yield `${key} needs ${issuerKey}`;
    }
    return;
  }
  for (const key of requiredKeys) if (config[key].length === 0) yield `${issuerKey} needs ${key}`;
  for (const key of [issuerKey, redirectKey] as const) {
    if (config[key] !== "" && !isSecureUrl(config[key]))
      yield `${key} must be an https: URL, or http: on loopback, without credentials, a query or a fragment`;
  }
  // The provider compares the redirect URI as text, and the token request carries the normalized form.
  if (isSecureUrl(config[redirectKey])) {
    const normalized = new URL(config[redirectKey]).href.replace(/\/?$/, "/");
    if (config[redirectKey] !== normalized) yield `${redirectKey} must be written as ${normalized}`;
  }
  for (const origin of config["console.oidc.endpoint.origins"]) {
    if (!isSecureUrl(origin) || new URL(origin).origin !== origin)
      yield `console.oidc.endpoint.origins: ${JSON.stringify(origin)} must be an https: origin without a path`;
  }
  const discoveryUrl = config["console.oidc.discovery.url"];
  const origins = [URL.parse(config[issuerKey])?.origin, ...config["console.oidc.endpoint.origins"]];
  if (discoveryUrl !== "" && !origins.some((origin) => discoveryUrl.startsWith(`${origin}/`)))
    yield "console.oidc.discovery.url must be at the issuer's origin, or at one in console.oidc.endpoint.origins";
  for (const rule of config[rulesKey]) {
    const { group, user } = parseGroupRule(rule);
    const problem = group === "" ? "a rule has the form GROUP=User:NAME" : userNameProblem(user);
    if (problem !== undefined) yield `${rulesKey}: ${JSON.stringify(rule)}: ${problem}`;
  }
}

function isSecureUrl(text: string): boolean {
  if (!URL.canParse(text) || /[?#]/.test(text)) return false;
  const { protocol, hostname, username, password } = new URL(text);
  if (username !== "" || password !== "") return false;
  return protocol === "https:" || (protocol === "http:" && isLoopback(hostname.replace(/^\[|\]$/g, "")));
}
