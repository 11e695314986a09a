// Decides which virtual host the `host` header of CONNECT selects. The header holds either a virtual host's name or,
// as most clients send it, the server's name, which means `/`.

import type { BusCaller, GatewayFinding, ProtocolContext } from "@varve/gateway";
import { ExchangeError, type Exchanges, hostResourceOf } from "@varve/gateway-exchanges";
import { featureLevels, hostOf, principalOf } from "@varve/model";
import { quoted } from "./errors.ts";

/** The prefix that marks a `host` header as a virtual host's name, as in AMQP 1.0. */
const virtualHostPrefix = "vhost:";
/**
 * The most ambiguous `host` headers that are remembered for the cluster's health report, since clients choose the
 * names.
 */
const findingsMax = 100;
const ipAddress = /^(?:\d{1,3}(?:\.\d{1,3}){3}|\[?[\da-f]*:[\da-f]*:[\da-f:.]*\]?)$/;
/** A prefix that no topic has, so that only a permission on all topics covers it. */
const prefixOfNoTopic = "\0";
const unknown = "is neither a known server name nor a virtual host that the user may open";
const remedy = `if it names the server, add it to stomp.server.names or send "/"; otherwise prefix it with "${virtualHostPrefix}"`;

export class HostHeaders {
  readonly #context: ProtocolContext;
  readonly #exchanges: Exchanges;
  readonly #listedNames: ReadonlySet<string>;
  /**
   * The accepted `host` headers that could name either the server or a virtual host, by their text. Each has its
   * finding for the health report.
   */
  readonly #unclear = new Map<string, { readonly finding: GatewayFinding; readonly isUnknown: boolean }>();

  constructor(context: ProtocolContext, exchanges: Exchanges) {
    this.#context = context;
    this.#exchanges = exchanges;
    this.#listedNames = new Set(context.config["stomp.server.names"].map(normalize));
    context.broker.addHealthSource(() => this.#findings());
  }

  /**
   * Determines the virtual host from a CONNECT's `host` header. Where tenants are kept apart, a plain name must be
   * a known name of the server, or a virtual host that the user may open. A guess could send messages to the wrong
   * tenant.
   * @param dialledName the server name of the client's TLS handshake.
   * @throws {ExchangeError} the same for a denied virtual host as for an absent one.
   */
  async virtualHostOf(caller: BusCaller, header: string, dialledName: string | undefined): Promise<string> {
    if (header.startsWith(virtualHostPrefix)) return header.slice(virtualHostPrefix.length);
    if (header.startsWith("/")) return header;
    const name = normalize(header);
    if (name === "" || this.#listedNames.has(name)) return "/";
    const isVirtualHost = await this.#exchanges.hasVirtualHost(caller, header);
    const isServer = name === dialledName?.toLowerCase() || this.#isOwnName(name);
    const isEnforced = this.#exchanges.enforcesHostRights;
    if (!isServer && !isVirtualHost) {
      if (isEnforced) throw new ExchangeError("not-found", `host ${quoted(header)} ${unknown}; ${remedy}`);
      this.#report(caller, header, true);
    }
    // A user with a right on all topics has no tie to the virtual host, whose creator could otherwise capture it.
    if (isServer && isVirtualHost && caller.session.permissions.isGrantedUnder(prefixOfNoTopic)) {
      this.#report(caller, header, false);
      if (isEnforced) return "/";
    }
    return isVirtualHost ? header : "/";
  }

  #isOwnName(name: string): boolean {
    if (name === "localhost" || ipAddress.test(name)) return true;
    return this.#context.broker.advertisedAddresses().some((address) => normalize(address) === name);
  }

  #report({ session }: BusCaller, header: string, isUnknown: boolean): void {
    if (this.#context.config["access.control"] !== "enforce" || this.#unclear.size >= findingsMax) return;
    const meaning = isUnknown ? `${unknown}, and is rejected` : "names both the server and a virtual host, and means /";
    const sender = principalOf(session.principal.user);
    const finding: GatewayFinding = {
      kind: "unclear-stomp-host",
      severity: "warning",
      what: `${sender} has sent the STOMP host ${quoted(header)}, which ${meaning} from feature level ${featureLevels.virtualHostRights}`,
      next: remedy,
      resources: [hostResourceOf(header)],
    };
    this.#unclear.set(quoted(header), { finding, isUnknown });
  }

  /**
   * Yields the health findings about `host` headers that could name either the server or a virtual host. Unknown
   * names are left out once they are rejected, since their clients then get the advice.
   */
  *#findings(): Iterable<GatewayFinding> {
    for (const { finding, isUnknown } of this.#unclear.values())
      if (!isUnknown || !this.#exchanges.enforcesHostRights) yield finding;
  }
}

/** A host name in lower case and without a port. */
function normalize(name: string): string {
  return (hostOf(name) ?? name).toLowerCase();
}
