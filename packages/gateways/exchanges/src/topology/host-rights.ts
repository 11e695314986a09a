// Decides whether a user has any right in a virtual host. Server-named queues need no ACL of their own, so
// without this check any user could store messages anywhere.

import type { BusCaller, GatewayFinding, ProtocolContext } from "@varve/gateway";
import { featureLevels, principalOf } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import { topicPrefixOf } from "./names.ts";
import { hostResourceOf } from "./visibility.ts";

/** The most uses of a virtual host without permission that are remembered, since clients choose the names. */
const toleratedMax = 100;

export function noRightsError({ session }: BusCaller, virtualHost: string): ExchangeError {
  const problem = `${principalOf(session.principal.user)} lacks any permission in it`;
  return new ExchangeError("denied", `access to vhost '${virtualHost}' refused: ${problem}`);
}

export class HostRights {
  readonly #context: ProtocolContext;
  /**
   * The uses of a virtual host without permission that this node has tolerated because of a low feature level, by
   * user and host.
   */
  readonly #tolerated = new Map<string, { readonly user: string; readonly virtualHost: string }>();

  constructor(context: ProtocolContext) {
    this.#context = context;
  }

  /**
   * Whether a client needs a permission in a virtual host to use it. This is enforced only from
   * `featureLevels.virtualHostRights` on, so that the health report can first name the clients that will be
   * rejected.
   */
  get isEnforced(): boolean {
    const { config, gateway } = this.#context;
    return config["access.control"] === "enforce" && gateway.cluster.featureLevel() >= featureLevels.virtualHostRights;
  }

  /** Whether the caller has a permission in the virtual host, or needs none. The host need not exist. Not audited. */
  has({ session }: BusCaller, virtualHost: string): boolean {
    const isOpen = this.#context.config["access.control"] !== "enforce";
    return isOpen || session.permissions.isGrantedUnder(topicPrefixOf(virtualHost));
  }

  /**
   * Requires a permission in the virtual host, at any feature level.
   * @throws {ExchangeError} "denied", which is audited.
   */
  require(caller: BusCaller, virtualHost: string): void {
    if (this.#isDenied(caller, virtualHost)) throw noRightsError(caller, virtualHost);
  }

  /**
   * Whether a client may use the virtual host. A missing permission is audited. Until permissions are enforced
   * (`isEnforced`), it is tolerated and only shown in the health report.
   */
  admits(caller: BusCaller, virtualHost: string): boolean {
    const isDenied = this.#isDenied(caller, virtualHost);
    if (this.isEnforced) return !isDenied;
    const { user } = caller.session.principal;
    const key = `${virtualHost}\0${user}`;
    if (!isDenied) this.#tolerated.delete(key);
    else if (this.#tolerated.size < toleratedMax) this.#tolerated.set(key, { user, virtualHost });
    return true;
  }

  *findings(): Iterable<GatewayFinding> {
    if (this.isEnforced) return;
    for (const { user, virtualHost } of this.#tolerated.values()) {
      const prefix = topicPrefixOf(virtualHost);
      yield {
        kind: "vhost-without-rights",
        severity: "warning",
        what: `${principalOf(user)} has used the virtual host '${virtualHost}' without any ACL in it, which fails from feature level ${featureLevels.virtualHostRights}`,
        next: `grant it a right on a topic${prefix && ` that starts with ${prefix}`} with \`varve acl allow\`, and let it reconnect`,
        resources: [hostResourceOf(virtualHost)],
      };
    }
  }

  /**
   * Whether a missing permission in the virtual host denies the caller. It is audited even in permissive mode,
   * where it does not.
   */
  #isDenied({ session: { permissions } }: BusCaller, virtualHost: string): boolean {
    if (permissions.isGrantedUnder(topicPrefixOf(virtualHost))) return false;
    return permissions.check("describe", hostResourceOf(virtualHost)) !== undefined;
  }
}
