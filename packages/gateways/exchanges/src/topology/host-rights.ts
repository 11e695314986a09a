// Decides whether a user has any right in a virtual host. Server-named queues need no ACL of their own, so
// without this check any user could store messages anywhere.

import type { BusCaller, ProtocolContext } from "@varve/gateway";
import { principalOf } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import { topicPrefixOf } from "./names.ts";
import { hostResourceOf } from "./visibility.ts";

function noRightsError({ session }: BusCaller, virtualHost: string): ExchangeError {
  const problem = `${principalOf(session.principal.user)} lacks any permission in it`;
  return new ExchangeError("denied", `access to vhost '${virtualHost}' refused: ${problem}`);
}

export class HostRights {
  readonly #config: ProtocolContext["config"];

  constructor({ config }: ProtocolContext) {
    this.#config = config;
  }

  /** Whether a client needs a permission in a virtual host to use it. */
  get isEnforced(): boolean {
    return this.#config["access.control"] === "enforce";
  }

  /** Whether the caller has a permission in the virtual host, or needs none. The host need not exist. Not audited. */
  has({ session }: BusCaller, virtualHost: string): boolean {
    return !this.isEnforced || session.permissions.isGrantedUnder(topicPrefixOf(virtualHost));
  }

  /**
   * Requires a permission in the virtual host.
   * @throws {ExchangeError} "denied", which is audited.
   */
  require(caller: BusCaller, virtualHost: string): void {
    if (!this.admits(caller, virtualHost)) throw noRightsError(caller, virtualHost);
  }

  /**
   * Whether a client may use the virtual host. A missing permission is audited even in permissive mode, where the
   * client is admitted.
   */
  admits({ session: { permissions } }: BusCaller, virtualHost: string): boolean {
    if (permissions.isGrantedUnder(topicPrefixOf(virtualHost))) return true;
    return permissions.check("describe", hostResourceOf(virtualHost)) === undefined;
  }
}
