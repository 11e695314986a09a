// Decides which virtual host the `host` header of CONNECT selects. The header holds either a virtual host's name or,
// as most clients send it, the server's name, which means `/`.

import type { BusCaller, GatewayFinding, ProtocolContext } from "@varve/gateway";
import { ExchangeError, type Exchanges, hostResourceOf } from "@varve/gateway-exchanges";
import { featureLevels, hostOf, principalOf } from "@varve/model";
import { quoted } from "./errors.ts";

/** As in AMQP 1.0. */
const virtualHostPrefix = "vhost:";
/** Clients choose the names, so health remembers only this many. */
const findingsMax = 100;
const ipAddress = /^(?:\d{1,3}(?:\.\d{1,3}){3}|\[?[\da-f]*:[\da-f]*:[\da-f:.]*\]?)$/;
const remedy = `if it names the server, add it to stomp.server.names or send "/"; otherwise prefix it with "${virtualHostPrefix}"`;

export class HostHeaders {
  readonly #exchanges: Exchanges;
  readonly #hasEnforcedAcls: boolean;
  readonly #listedNames: ReadonlySet<string>;
  readonly #ownNames: ReadonlySet<string>;
  /** The unclear names that this node has accepted below the feature level. */
  readonly #findings = new Map<string, GatewayFinding>();

  constructor({ config, broker }: ProtocolContext, exchanges: Exchanges) {
    this.#exchanges = exchanges;
    this.#hasEnforcedAcls = config["access.control"] === "enforce";
    this.#listedNames = new Set(config["stomp.server.names"].map(normalize));
    const addresses = [...config.listener, ...config["advertised.listener"], ...config["advertised.kafka.listener"]];
    this.#ownNames = new Set(["localhost", ...addresses.map(normalize)]);
    broker.addHealthSource(() => (exchanges.enforcesHostRights ? [] : this.#findings.values()));
  }

  /**
   * A plain name is clear if it is either a known name of the server, or a virtual host that the user may open.
   * Where tenants are kept apart, any other name is rejected: a guess could send messages to the wrong tenant.
   * @param dialledName the server name of the client's TLS handshake.
   * @throws {ExchangeError} the same for a denied virtual host as for an absent one.
   */
  async virtualHostOf(caller: BusCaller, header: string, dialledName: string | undefined): Promise<string> {
    if (header.startsWith(virtualHostPrefix)) return header.slice(virtualHostPrefix.length);
    if (header.startsWith("/")) return header;
    const name = normalize(header);
    if (name === "" || this.#listedNames.has(name)) return "/";
    const isServer = this.#ownNames.has(name) || ipAddress.test(name) || name === dialledName?.toLowerCase();
    const isVirtualHost = await this.#exchanges.hasVirtualHost(caller, header);
    if (isServer && isVirtualHost) this.#rejectOrReport(caller, header, "both the server's name and a virtual host");
    if (!isServer && !isVirtualHost)
      this.#rejectOrReport(caller, header, "neither a known server name nor a virtual host that the user may open");
    return isVirtualHost ? header : "/";
  }

  #rejectOrReport({ session }: BusCaller, header: string, meaning: string): void {
    const problem = `host ${quoted(header)} is ${meaning}`;
    if (this.#exchanges.enforcesHostRights) throw new ExchangeError("not-found", `${problem}; ${remedy}`);
    if (!this.#hasEnforcedAcls || this.#findings.size >= findingsMax) return;
    this.#findings.set(quoted(header), {
      kind: "unclear-stomp-host",
      severity: "warning",
      what: `STOMP logins of ${principalOf(session.principal.user)} will fail from feature level ${featureLevels.virtualHostRights}: ${problem}`,
      next: remedy,
      resources: [hostResourceOf(header)],
    });
  }
}

/** A host name in lower case and without a port. */
function normalize(name: string): string {
  return (hostOf(name) ?? name).toLowerCase();
}
