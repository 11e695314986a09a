// Maps the principals of the source's ACLs to Varve's users.

import { decodeUtf8, fromHex, type PrincipalMap, principalOf, userNameProblem, userOf } from "@varve/model";

export interface MappedPrincipals {
  /** For each principal of the mirror's source cluster, the local users that get its ACLs. */
  readonly targets: PrincipalMap;
  /**
   * The source cluster's principals that would map to the same local user as another, although the operator has
   * not mapped them.
   */
  readonly merging: ReadonlySet<string>;
  readonly warnings: readonly string[];
  readonly problems: readonly string[];
}

/**
 * Maps a source's principals to Varve users.
 * @param chosen the operator's map, which takes precedence over common names.
 */
export function mapPrincipals(principals: ReadonlySet<string>, chosen: PrincipalMap): MappedPrincipals {
  const targets = new Map(Array.from(principals, (one) => [one, chosen.get(one) ?? [byCommonName(one)]]));
  // A certificate logs in as its common name, whatever its rules are mapped to.
  const claims = [...targets].flatMap(([principal, users]) =>
    Array.from(new Set([...users, byCommonName(principal)]), (user) => ({ principal, user })),
  );
  const merging = new Set<string>();
  const problems: string[] = [];
  for (const [user, shared] of Map.groupBy(claims, (claim) => claim.user)) {
    const all = shared.map(({ principal }) => principal);
    const unmapped = all.filter((principal) => !chosen.has(principal));
    if (all.length < 2 || unmapped.length === 0) continue;
    for (const principal of unmapped) merging.add(principal);
    problems.push(
      `the principals ${all.map((one) => JSON.stringify(one)).join(" and ")} would share the rights of ${user}; give each a user, as in --map-principal '${unmapped[0]}=User:NAME'`,
    );
  }
  const renamed = [...principals].filter((one) => !chosen.has(one) && !merging.has(one) && byCommonName(one) !== one);
  const warnings = [
    ...renamed.map((one) => `the ACLs of ${one} apply to ${byCommonName(one)}, and so to every login with that name`),
    ...[...chosen.keys()].filter((one) => !principals.has(one)).map((one) => `${one} is mapped, but has no ACL`),
  ];
  return { targets, merging, warnings, problems };
}

/** Maps a principal to its common name, if it is a distinguished name (RFC 2253) with exactly one. */
function byCommonName(principal: string): string {
  const attributes = userOf(principal)?.match(/(?:\\.|[^,+\\])+/g) ?? [];
  const [name, another] = attributes.flatMap((attribute) => /^ *CN=(.+)/.exec(attribute)?.[1] ?? []);
  if (name === undefined || another !== undefined) return principal;
  const user = name.replace(/((?:\\[\da-f]{2})+)|\\(.)/gi, (_, hex?: string, character?: string) =>
    hex === undefined ? character! : decodeHex(hex),
  );
  // A certificate for `*` or `ANONYMOUS` must not become every user, or every client without a login.
  return userNameProblem(user) === undefined ? principalOf(user) : principal;
}

/** Decodes escaped UTF-8 bytes, such as `\C3\A9`. */
function decodeHex(escapes: string): string {
  return decodeUtf8(fromHex(escapes.replaceAll("\\", "")));
}
