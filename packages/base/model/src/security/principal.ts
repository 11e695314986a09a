// User names, and the principals that ACLs and `super.users` refer to them by.

import { encodeUtf8 } from "../text.ts";

/** The user of a connection that has not logged in. */
export const anonymousUser = "ANONYMOUS";
/** The most UTF-8 bytes in a user name. */
export const userNameBytesMax = 255;

const principalPrefix = "User:";
/** The principal of an ACL that applies to every user. */
export const everyPrincipal = "User:*";

/** `alice` → `User:alice`. */
export function principalOf(user: string): string {
  return principalPrefix + user;
}

/** `User:alice` → `alice`; undefined for any other type of principal. */
export function userOf(principal: string): string | undefined {
  return principal.startsWith(principalPrefix) ? principal.slice(principalPrefix.length) : undefined;
}

/** Returns an error message unless `text` has 1 to `bytesMax` bytes of printable, well-formed text. */
export function labelProblem(what: string, text: string, bytesMax: number): string | undefined {
  if (text === "") return `${what} is empty`;
  if (text.length > bytesMax || encodeUtf8(text).length > bytesMax) return `${what} is longer than ${bytesMax} bytes`;
  return /[\p{Cc}\p{Cs}]/u.test(text) ? `${what} contains a control character` : undefined;
}

/** Returns an error message if `name` is reserved or malformed as a user name. */
export function userNameProblem(name: string): string | undefined {
  if (name === anonymousUser || name === "*") return `the user name ${name} is reserved`;
  return labelProblem("the user name", name, userNameBytesMax);
}

/** The user names in `super.users`. Accepts Kafka's semicolons, and names without `User:`. */
export function superUsersOf(config: { readonly "super.users": readonly string[] }): readonly string[] {
  const entries = config["super.users"].flatMap((entry) => entry.split(";").map((principal) => principal.trim()));
  return entries.filter((entry) => entry !== "").map((entry) => userOf(entry) ?? entry);
}
