// Twins are virtual hosts with the same topic prefix, such as `shop` and `/shop`, which ACLs cannot tell apart.
// Nor can they tell the virtual host `sns` from the topics of SNS. Hosts that exist keep working, and health names them.

import { type GatewayFinding, gatewayPrefixes, type LocalBroker } from "@varve/gateway";
import type { Logger } from "@varve/runtime";
import { ExchangeError } from "../errors.ts";
import type { Declarations } from "./declarations.ts";
import { keys } from "./entries.ts";
import type { HostRights } from "./host-rights.ts";
import type { Mirror } from "./mirror.ts";
import { defaultVirtualHost, topicPrefixOf } from "./names.ts";
import { hostResourceOf } from "./visibility.ts";
import type { Draft } from "./writer.ts";

/**
 * The most warnings that are logged about virtual hosts whose topic names share a prefix. Clients choose the
 * hosts' names, so there must be a limit.
 */
const warningsMax = 256;
const namedPrincipalsMax = 5;

type Rejection = "precondition" | "not-found";

interface Hosts {
  readonly state: Declarations;
  readonly hostRights: HostRights;
}

function twinProblem(name: string, twin: string): string {
  return (
    `vhost '${name}' and the existing vhost '${twin}' would share the topic prefix '${topicPrefixOf(name)}', ` +
    `and so their permissions; use '${twin}', choose another name, or delete one of them`
  );
}

/**
 * Rejects a virtual host if another has the same topic prefix (a twin). Also makes a concurrent creation of a twin
 * conflict and retry.
 * @throws {ExchangeError} "precondition"
 */
export function requireNoTwin(draft: Draft, name: string): void {
  const [twin] = draft.state.twinsOf(name);
  if (twin !== undefined) throw new ExchangeError("precondition", twinProblem(name, twin));
  const plain = topicPrefixOf(name).slice(0, -1);
  for (const other of [plain, `/${plain}`]) if (other !== name) draft.check(keys.virtualHost(other));
}

/** Rejects a virtual host whose permissions would cover another gateway's names. @throws {ExchangeError} of that kind. */
export function requireNoGatewayPrefix(name: string, kind: Rejection = "precondition"): void {
  const prefix = topicPrefixOf(name);
  if (gatewayPrefixes.includes(prefix))
    throw new ExchangeError(
      kind,
      `the prefix '${prefix}' of vhost '${name}' belongs to another gateway; choose another name`,
    );
}

/**
 * Rejects the first use of a virtual host if an explicitly created host has the same topic prefix. Where host
 * permissions are enforced, it also rejects a prefix shared with any host or gateway.
 * @throws {ExchangeError} of the given kind.
 */
export function requireOwnPrefix({ state, hostRights }: Hosts, name: string, kind: Rejection = "precondition"): void {
  const { isEnforced } = hostRights;
  const twin = state.twinsOf(name).find((other) => isEnforced || state.virtualHost(other) !== undefined);
  const isReserved = isEnforced && gatewayPrefixes.includes(topicPrefixOf(name));
  if ((twin === undefined && !isReserved) || state.hasVirtualHost(name)) return;
  if (twin !== undefined) throw new ExchangeError(kind, twinProblem(name, twin));
  requireNoGatewayPrefix(name, kind);
}

/**
 * Checks a virtual host's topic prefix like `requireOwnPrefix`, for a write that may bring the host into use. Two
 * nodes could each store a first declaration in hosts with the same prefix. So every first declaration also
 * rewrites one shared entry, and the loser retries.
 */
export function claimPrefix(hosts: Hosts, draft: Draft, name: string): void {
  requireOwnPrefix(hosts, name);
  if (!hosts.hostRights.isEnforced || name === defaultVirtualHost) return;
  if (!hosts.state.hasVirtualHost(name)) draft.put(keys.newestHost, { name });
  // The host may just have lost its last declaration, and a twin may have taken its place.
  else draft.check(keys.newestHost);
}

/**
 * Yields a health finding for each prefix of topic names that virtual hosts share with each other or with another
 * gateway. It names the hosts and the ACLs that cover the prefix.
 */
export function* sharedPrefixFindings(state: Declarations, broker: LocalBroker): Iterable<GatewayFinding> {
  for (const [prefix, hosts] of state.hostsByPrefix()) {
    const isReserved = gatewayPrefixes.includes(prefix);
    if (hosts.length < (isReserved ? 1 : 2)) continue;
    const grants = [...broker.acls()].filter(
      (acl) =>
        acl.permission === "allow" &&
        acl.resourceType === "topic" &&
        acl.patternType === "prefixed" &&
        prefix.startsWith(acl.resourceName),
    );
    const principals = [...new Set(grants.map(({ principal }) => principal))].slice(0, namedPrincipalsMax);
    const sharers = [...hosts.sort().map((host) => `'${host}'`), ...(isReserved ? ["another gateway"] : [])];
    const holders = principals.length === 0 ? "" : `, as those of ${principals.join(", ")} do`;
    yield {
      kind: "shared-name",
      severity: "warning",
      what: `the virtual host${hosts.length > 1 ? "s" : ""} ${sharers.join(" and ")} share the prefix '${prefix}', so ACLs on it cover both${holders}`,
      next: "move the queues to a virtual host with another name, and review those ACLs; with ACLs enforced, a host that loses its last declaration cannot come back",
      resources: [hostResourceOf(hosts[0]!)],
    };
  }
}

/**
 * Warns once about each topic prefix that several virtual hosts share, including those that the node finds at its
 * start.
 */
export function warnAboutTwins({ state, listeners }: Mirror, logger: Logger): void {
  const warned = new Set<string>();
  listeners.add((_, entry) => {
    if ((entry?.kind !== "queue" && entry?.kind !== "exchange") || warned.size >= warningsMax) return;
    const { virtualHost } = entry;
    const prefix = topicPrefixOf(virtualHost);
    const twins = warned.has(prefix) ? [] : state.twinsOf(virtualHost);
    if (twins.length === 0 || !state.hasVirtualHost(virtualHost)) return;
    warned.add(prefix);
    logger.warn("virtual hosts share a topic prefix, so an ACL for one covers the other; move one to another name", {
      virtualHosts: [virtualHost, ...twins].sort().join(", "),
      prefix,
    });
  });
}
