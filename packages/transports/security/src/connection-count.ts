// Decides whose connection quota one connection counts against.
//
// A proxy spreads each client's requests over its whole pool, whose size depends on the other users' load. So a
// connection stops counting once a second user logs in on it. A direct client with two logins looks the same, and must
// not get unlimited connections. So each pooled connection needs a sponsor, and a user sponsors at most its quota.

import type { ClientConnection } from "./gatekeeper.ts";
import type { Identity } from "./login/exchange.ts";
import type { ConnectionKind, Quotas, Usage } from "./quotas.ts";

/** The protocols in which each request carries its own login. */
const poolableProtocols: readonly ClientConnection["protocol"][] = ["grpc", "http", "management", "pubsub", "sqs"];

interface CountedUser {
  readonly user: string;
  readonly isExempt: boolean;
  /**
   * Whether the user has logged in. False for the anonymous user and for the certificate's, which any direct
   * client has beside its login.
   */
  readonly hasLogin: boolean;
  readonly usage: Usage;
}

export class ConnectionCount {
  readonly #quotas: Quotas;
  readonly #isPoolable: boolean;
  #users: readonly CountedUser[] = [];
  #kind: ConnectionKind;
  #sponsor: string | undefined;

  constructor(quotas: Quotas, { protocol, relayed }: ClientConnection) {
    this.#quotas = quotas;
    this.#isPoolable = poolableProtocols.includes(protocol);
    this.#kind = relayed === undefined ? "direct" : "relayed";
  }

  /** Counts the connection for the user, unless it does already. @throws as `Quotas.connect`. */
  add({ user, mechanism }: Identity, isExempt: boolean): Usage {
    const known = this.#users.find((counted) => counted.user === user);
    if (known !== undefined) return known.usage;
    const hasLogin = mechanism !== "none" && mechanism !== "certificate";
    if (hasLogin && this.#isPoolable && this.#kind === "direct")
      this.#poolIfShared([...this.#users.filter((counted) => counted.hasLogin), { user, isExempt }]);
    const usage = this.#quotas.connect(user, isExempt, this.#kind);
    this.#users = this.#users.concat({ user, isExempt, hasLogin, usage });
    return usage;
  }

  /** Stops counting the connection for a user. Call it when the user's last session on it has ended. */
  remove(user: string): void {
    this.#users = this.#users.filter((counted) => counted.user !== user);
    this.#quotas.disconnect(user, this.#kind);
  }

  /** Stops counting the connection for all users. Call it when the connection has closed. */
  clear(): void {
    for (const { user } of this.#users) this.#quotas.disconnect(user, this.#kind);
    if (this.#sponsor !== undefined) this.#quotas.disconnect(this.#sponsor, "sponsored");
    this.#users = [];
    this.#sponsor = undefined;
  }

  #poolIfShared(logins: readonly Pick<CountedUser, "user" | "isExempt">[]): void {
    const quotas = this.#quotas;
    if (logins.length < 2) return;
    this.#sponsor = logins.find(({ user, isExempt }) => isExempt || quotas.admits(user, "sponsored"))?.user;
    if (this.#sponsor === undefined) return;
    quotas.connect(this.#sponsor, true, "sponsored");
    this.#kind = "pooled";
    for (const { user } of this.#users) {
      quotas.connect(user, true, "pooled");
      quotas.disconnect(user, "direct");
    }
  }
}
