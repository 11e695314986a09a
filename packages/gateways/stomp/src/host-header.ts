// Decides which virtual host the `host` header of CONNECT selects. The header holds either a virtual host's name or,
// as most clients send it, the server's name, which means `/`.

import type { BusCaller, GatewayFinding, ProtocolContext } from "@varve/gateway";
import { ExchangeError, type Exchanges, hostResourceOf } from "@varve/gateway-exchanges";
import { hostOf, principalOf } from "@varve/model";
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
  readonly #unclear = new Map<string, GatewayFinding>();

  constructor(context: ProtocolContext, exchanges: Exchanges) {
    this.#context = context;
    this.#exchanges = exchanges;
    this.#listedNames = new Set(context.config["stomp.server.names"].map(normalize));
    context.broker.addHealthSource(() => this.#unclear.values());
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
    if (this.#exchanges.enforcesHostRights) {
      if (!isServer && !isVirtualHost)
        throw new ExchangeError("not-found", `host ${quoted(header)} ${unknown}; ${remedy}`);
      // A user with a right on all topics has no tie to the virtual host, whose creator could otherwise capture it.
      if (isServer && isVirtualHost && caller.session.permissions.isGrantedUnder(prefixOfNoTopic)) {
        this.#report(caller, header);
        return "/";
      }
    }
    return isVirtualHost ? header : "/";
  }

  #isOwnName(name: string): boolean {
    if (name === "localhost" || ipAddress.test(name)) return true;
    return this.#context.broker.advertisedAddresses().some((address) => normalize(address) === name);
  }

  #report({ session }: BusCaller, header: string): void {
    if (this.#unclear.size >= findingsMax) return;
    const sender = principalOf(session.principal.user);
    const finding: GatewayFinding = {
      kind: "unclear-stomp-host",
      severity: "warning",
      what: `${sender} has sent the STOMP host ${quoted(header)}, which names both the server and a virtual host, and means /`,
      next: remedy,
      resources: [hostResourceOf(header)],
    };
    this.#unclear.set(quoted(header), finding);
  }
}

/** A host name in lower case and without a port. */
function normalize(name: string): string {
  return (hostOf(name) ?? name).toLowerCase();
}
