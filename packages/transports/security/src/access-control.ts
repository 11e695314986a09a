// A node's access control: holds its users, ACLs and quotas, and watches over all client connections.

import { type Acl, clusterResource, type QuotaValues, type ServerConfig, superUsersOf, type User } from "@varve/model";
import {
  type Clock,
  ConnectionShares,
  type Entropy,
  formatAddress,
  type Hashing,
  type Logger,
  type MemoryGate,
  type Metrics,
  type Timer,
} from "@varve/runtime";
import { Authorizer, type Requester } from "./acl/authorizer.ts";
import { Caller } from "./acl/caller.ts";
import { AuditLog } from "./audit-log.ts";
import { ConnectionGate, type GateHost, type ManagedGate } from "./connection-gate.ts";
import { ConnectionRegistry } from "./connection-registry.ts";
import type { Gatekeeper, Permissions, Principal } from "./gatekeeper.ts";
import { type BrokerServices, type ClientServices, guardServices } from "./guard/services.ts";
import { gatewayLoginGraceMs, unauthenticatedConnectionsMax, waitingGatewayLoginsMax } from "./limits.ts";
import { Authenticator } from "./login/authenticator.ts";
import type { VerifyToken } from "./login/exchange.ts";
import { SessionTokens } from "./login/session-tokens.ts";
import { UserDirectory } from "./login/user-directory.ts";
import { Quotas } from "./quotas.ts";

export interface AccessControlOptions {
  readonly config: Pick<
    ServerConfig,
    "access.control" | "super.users" | "allow.everyone.if.no.acl.found" | "sasl.enabled.mechanisms"
  >;
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly hashing: Hashing;
  readonly metrics: Metrics;
  /** Receives the audit log. */
  readonly auditLogger: Logger;
  /** Verifies a JWT. Without it, OAUTHBEARER is not offered. */
  readonly verifyToken?: VerifyToken | undefined;
}

/** The committed users, quotas and ACL changes. The maps are immutable, and replaced when they change. */
export interface AccessUpdate {
  readonly users: Pick<ReadonlyMap<string, User>, "get">;
  readonly quotas: Pick<ReadonlyMap<string, QuotaValues>, "get">;
  /** A secret that is the same on all nodes, and unknown to clients. */
  readonly clusterSecret: string;
  /** The ACLs that were added since the previous update. */
  readonly addedAcls: readonly Acl[];
  readonly removedAcls: readonly Acl[];
  /** The names of the users that were added since the previous update. Without it, their access keys are unknown. */
  readonly addedUsers?: readonly string[] | undefined;
  /**
   * The names of the users that were changed or removed since the previous update. Without it, every session is
   * checked.
   */
  readonly changedUsers?: ReadonlySet<string> | undefined;
}

/** Deadlines and expiry times are checked this often. */
const reviewIntervalMs = 1_000;
/**
 * The most connections that are reviewed per event loop turn. Many logins can expire together, and ending one
 * takes a while.
 */
const reviewsPerTurn = 100;

export class AccessControl {
  readonly #host: GateHost;
  readonly #registry: ConnectionRegistry;
  readonly #gates = new Set<ManagedGate>();
  /** The connections from which a login is awaited, oldest first. */
  readonly #unauthenticated = { gateways: new Set<ManagedGate>(), others: new Set<ManagedGate>() };
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: AccessControlOptions) {
    const { config, clock, entropy, hashing, metrics, verifyToken } = options;
    const audit = new AuditLog(options, options.auditLogger);
    const directory = new UserDirectory(hashing);
    const authorizer = new Authorizer({
      superUsers: new Set(superUsersOf(config)),
      allowWithoutAcl: config["allow.everyone.if.no.acl.found"],
    });
    const mechanisms = config["sasl.enabled.mechanisms"];
    this.#registry = new ConnectionRegistry(clock);
    this.#host = {
      clock,
      directory,
      policy: { mode: config["access.control"], authorizer, audit },
      authenticator: new Authenticator({ clock, entropy, hashing, audit, directory, mechanisms, verifyToken }),
      tokens: new SessionTokens(options),
      quotas: new Quotas(options),
      changed: (gate) => this.#track(gate),
    };
    const unauthenticated = {
      name: "varve_unauthenticated_connections",
      help: "Client connections that have not logged in yet.",
    } as const;
    metrics.gauge(unauthenticated, () => this.#unauthenticated.gateways.size + this.#unauthenticated.others.size);
  }

  /**
   * Makes gRPC, Kafka and HTTP connections count per user, so that a node that is short of memory rejects the
   * heaviest users first. Call before those listeners open.
   */
  shareMemory(gate: MemoryGate): void {
    this.#host.shares = new ConnectionShares(gate);
  }

  /** Returns the gatekeeper that logs in a client listener's connections, and checks their calls to these services. */
  gatekeeper(services: BrokerServices): Gatekeeper<ClientServices> {
    const nodeId = () => services.api.settings["node.id"];
    return this.#gatekeeper((caller) => ({
      ...guardServices(services, caller),
      connections: this.#registry.apiFor(caller, nodeId),
    }));
  }

  /**
   * Returns the object that logs in the connections of a listener that serves no broker API, and checks
   * `Session.permissions` itself.
   */
  bareGatekeeper(): Gatekeeper<undefined> {
    return this.#gatekeeper(() => undefined);
  }

  /** Whether a user who is not connected may write to a topic. */
  mayWrite(requester: Requester, name: string): boolean {
    const { mode, authorizer } = this.#host.policy;
    return mode !== "enforce" || authorizer.decide(requester, "write", { type: "topic", name }).allowed;
  }

  /** Whether a user may give a new schedule this name. Grants to other users reserve some names. */
  mayNameSchedule(requester: Requester, name: string): boolean {
    const { mode, authorizer } = this.#host.policy;
    if (mode !== "enforce" || authorizer.decide(requester, "alter", clusterResource).allowed) return true;
    return !authorizer.reservesForOthers(requester, name);
  }

  /**
   * Returns the permissions of a caller that is no longer connected. They follow changes of the ACLs, but not a
   * later removal of the user, so call this for each use. `isSharedReader` and `isGatewayNode` are ignored.
   */
  permissionsOf(principal: Principal): Permissions {
    const { policy, directory } = this.#host;
    const { protocol, host } = principal;
    const connection = { protocol, address: formatAddress(host, 0), isTls: false, certificate: undefined };
    const caller = new Caller(policy, connection, principal);
    if (directory.isRemoved(principal)) caller.revoke();
    return caller;
  }

  /** Applies new users, quotas and ACLs. They take effect at once, also on open connections. */
  update({ users, quotas, clusterSecret, addedAcls, removedAcls, addedUsers = [], changedUsers }: AccessUpdate): void {
    const { directory, policy } = this.#host;
    for (const acl of removedAcls) policy.authorizer.remove(acl);
    for (const acl of addedAcls) policy.authorizer.add(acl);
    this.#host.quotas.values = quotas;
    directory.clusterSecret = clusterSecret;
    if (directory.users === users) return;
    directory.update(users, [...addedUsers, ...(changedUsers ?? [])]);
    if (changedUsers?.size === 0) return;
    for (const gate of this.#gates) if (changedUsers === undefined || gate.hasSessionOf(changedUsers)) gate.review();
  }

  /** Shuts access control down. Call it after the listeners have closed. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#host.policy.audit.close();
  }

  #gatekeeper<Services>(bind: (caller: Caller) => Services): Gatekeeper<Services> {
    return {
      accept: (connection, drop) => {
        const gate = new ConnectionGate(this.#host, connection, bind, drop);
        gate.start();
        this.#track(gate);
        this.#evict(this.#unauthenticatedLike(gate));
        return gate;
      },
    };
  }

  #unauthenticatedLike(gate: ManagedGate): Set<ManagedGate> {
    return this.#unauthenticated[gate.isOfGateway ? "gateways" : "others"];
  }

  /**
   * Drops the oldest connections that have not logged in. Evicting those, rather than rejecting the newest, lets a
   * prompt client through a flood.
   */
  #evict(gates: Set<ManagedGate>): void {
    if (gates.size <= unauthenticatedConnectionsMax) return;
    const youngMs = this.#host.clock.monotonicMs() - gatewayLoginGraceMs;
    for (const oldest of gates) {
      const isSpared = oldest.isOfGateway && oldest.unauthenticatedSinceMs > youngMs;
      if (gates.size <= (isSpared ? waitingGatewayLoginsMax : unauthenticatedConnectionsMax)) return;
      oldest.drop("too many connections have not logged in");
    }
  }

  #track(gate: ManagedGate): void {
    this.#registry.track(gate);
    if (this.#host.policy.mode === "off") return;
    if (gate.isClosed) this.#gates.delete(gate);
    else this.#gates.add(gate);
    if (gate.isClosed || gate.isAuthenticated || gate.isVerifying) this.#unauthenticatedLike(gate).delete(gate);
    else this.#unauthenticatedLike(gate).add(gate);
    this.#scheduleReview();
  }

  #scheduleReview(): void {
    if (this.#gates.size === 0 || this.#isClosed) return;
    this.#timer ??= this.#host.clock.setTimer(reviewIntervalMs, () => {
      this.#timer = undefined;
      this.#review(this.#gates.values());
      this.#scheduleReview();
    });
  }

  #review(gates: SetIterator<ManagedGate>): void {
    const { clock } = this.#host;
    const wallMs = clock.wallMs();
    let reviews = 0;
    for (let gate = gates.next().value; gate !== undefined && !this.#isClosed; gate = gates.next().value) {
      if (!gate.isDue(wallMs)) continue;
      gate.review();
      reviews += 1;
      if (reviews < reviewsPerTurn) continue;
      clock.defer(() => this.#review(gates));
      return;
    }
  }
}
