// Implements `Gate`: turns one connection's logins into sessions, and ends them.

import { anonymousUser, ClusterError, isProtocolName, type SaslMechanism, userNameProblem } from "@varve/model";
import type { Clock, ConnectionShares } from "@varve/runtime";
import { type AccessPolicy, Caller } from "./acl/caller.ts";
import { isNodePrincipal } from "./acl/node-principals.ts";
import { ConnectionCount } from "./connection-count.ts";
import type { ListedGate } from "./connection-registry.ts";
import type { ClientConnection, Gate, Login, RequestSignature, Session } from "./gatekeeper.ts";
import { loginMsMax, rejectedLoginMs, sessionsPerConnectionMax } from "./limits.ts";
import type { Authenticator } from "./login/authenticator.ts";
import { loginFailure } from "./login/encoding.ts";
import type { Identity, VerifyToken } from "./login/exchange.ts";
import { HeaderCache } from "./login/header-cache.ts";
import { type SessionTokens, sessionTokenPrefix } from "./login/session-tokens.ts";
import type { UserDirectory } from "./login/user-directory.ts";
import { unlimited } from "./open-gatekeeper.ts";
import type { Quotas, Usage } from "./quotas.ts";

/** The node-wide services that the login state of each connection uses. */
export interface GateHost {
  readonly clock: Clock;
  readonly policy: AccessPolicy;
  readonly authenticator: Authenticator;
  readonly directory: UserDirectory;
  readonly tokens: SessionTokens;
  readonly quotas: Quotas;
  /**
   * Counts each user's connections for the memory budget, apart from those of gateways, which count their own.
   * Undefined without a memory budget.
   */
  shares?: ConnectionShares<ManagedGate>;
  /** Reports that a connection has gained or lost its authentication, or has closed. */
  changed(gate: ManagedGate): void;
}

/** One connection's login state (its gate), as the node's access control sees it. */
export interface ManagedGate extends ListedGate {
  readonly isAuthenticated: boolean;
  readonly isOfGateway: boolean;
  /**
   * Whether a password of this connection is waiting for the node's check, so that it is not the client that
   * delays the login.
   */
  readonly isVerifying: boolean;
  readonly unauthenticatedSinceMs: number;
  /** Whether a login deadline or an expiry time may have passed by `wallMs`, so that `review` should be called. */
  isDue(wallMs: number): boolean;
  hasSessionOf(users: ReadonlySet<string>): boolean;
  /** Ends the sessions that are no longer valid, and drops a connection that is overdue. */
  review(): void;
  drop(cause: string): void;
}

interface OpenSession<Services> {
  readonly identity: Identity;
  readonly caller: Caller;
  readonly ending: AbortController;
  readonly session: Session<Services>;
  /** How many calls of the session's `retain` have not been released. A session in use is not evicted. */
  uses: number;
}

const sessionTokenHeader = `Bearer ${sessionTokenPrefix}`;
const missedDeadline = `no login within ${loginMsMax} ms`;

export class ConnectionGate<Services> implements Gate<Services>, ManagedGate {
  readonly #host: GateHost;
  readonly #connection: ClientConnection;
  readonly #bind: (caller: Caller) => Services;
  readonly #drop: (cause: string) => void;
  readonly #counted: ConnectionCount;
  /** The connection's sessions by identity, least recently used first. */
  readonly #sessions = new Map<string, OpenSession<Services>>();
  #headers: HeaderCache | undefined;
  #implicit: Session<Services> | undefined;
  /** The session opened for the client's certificate, until it is used or another login replaces it. */
  #provisional: Session<Services> | undefined;
  #unauthenticatedSinceMs: number;
  /** A Unix time before which none of the connection's sessions or certificates expires. */
  #expiresMs: number;
  #deadlineSuspensions = 0;
  #waitingPasswords = 0;
  #isEvictionScheduled = false;
  #isClosed = false;

  constructor(
    host: GateHost,
    connection: ClientConnection,
    bind: (caller: Caller) => Services,
    drop: (cause: string) => void,
  ) {
    this.#host = host;
    this.#connection = connection;
    this.#bind = bind;
    this.#drop = drop;
    this.#counted = new ConnectionCount(host.quotas, connection);
    this.#unauthenticatedSinceMs = host.clock.monotonicMs();
    this.#expiresMs = connection.certificate?.expiresMs ?? Number.POSITIVE_INFINITY;
  }

  get mechanisms(): readonly SaslMechanism[] {
    return this.#host.policy.mode === "off" ? [] : this.#host.authenticator.mechanisms(this.#connection);
  }

  get isAuthenticated(): boolean {
    return this.#host.policy.mode !== "enforce" || this.#sessions.size > 0;
  }

  get connection(): ClientConnection {
    return this.#connection;
  }

  get user(): string {
    let user = "";
    for (const { identity } of this.#sessions.values()) user = identity.user;
    return user;
  }

  get hasLargeShare(): boolean {
    return !this.#isRelayed && this.#host.shares?.hasLargeShare(this.user) === true;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isOfGateway(): boolean {
    return isProtocolName(this.#connection.protocol);
  }

  get isVerifying(): boolean {
    return this.#waitingPasswords > 0;
  }

  get unauthenticatedSinceMs(): number {
    return this.#unauthenticatedSinceMs;
  }

  /**
   * Logs in with the client's certificate at once, so that even an idle connection is audited and
   * counts against its user's quota. If that fails, the login deadline applies.
   */
  start(): void {
    if (
      this.#host.policy.mode === "off" ||
      userNameProblem(this.#connection.certificate?.commonName ?? "") !== undefined
    )
      return;
    try {
      this.#provisional = this.#open(this.#implicitIdentity());
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
    }
  }

  implicitSession(): Session<Services> {
    this.#provisional = undefined;
    if (this.#implicit === undefined || this.#implicit.ended.aborted)
      this.#implicit = this.#open(this.#implicitIdentity());
    return this.#implicit;
  }

  headerSession(authorization: string): Session<Services> | Promise<Session<Services>> {
    const { policy, tokens } = this.#host;
    if (policy.mode === "off") return this.implicitSession();
    if (authorization.startsWith(sessionTokenHeader))
      return this.#open(tokens.verify(authorization.slice("Bearer ".length)), false);
    this.#headers ??= new HeaderCache((header) => this.#host.authenticator.verifyHeader(this.#connection, header));
    const identity = this.#headers.identityOf(authorization);
    return identity instanceof Promise ? identity.then((verified) => this.#open(verified)) : this.#open(identity);
  }

  async passwordSession(user: string, password: string): Promise<Session<Services>> {
    const { policy, authenticator } = this.#host;
    if (policy.mode === "off") return this.implicitSession();
    // Otherwise one attempt after another would put the deadline off for ever.
    if (this.#isOverdue()) throw loginFailure(missedDeadline);
    this.#waitingPasswords += 1;
    this.#host.changed(this);
    try {
      return this.#open(await authenticator.verifyPassword(this.#connection, user, password, () => this.#isClosed));
    } finally {
      this.#waitingPasswords -= 1;
      this.#host.changed(this);
    }
  }

  async tokenSession(token: string, verify?: VerifyToken): Promise<Session<Services>> {
    const { policy, authenticator } = this.#host;
    if (policy.mode === "off") return this.implicitSession();
    return this.#open(await authenticator.verifyJwt(this.#connection, token, verify));
  }

  signatureSession(signature: RequestSignature): Session<Services> | Promise<never> {
    const { policy, authenticator } = this.#host;
    if (policy.mode === "off") return this.implicitSession();
    const identity = authenticator.verifySignature(this.#connection, signature);
    return identity instanceof Promise ? identity : this.#open(identity);
  }

  login(mechanism: string): Login<Services> {
    if (this.#host.policy.mode === "off") {
      throw new ClusterError(
        "UNSUPPORTED_SASL_MECHANISM",
        "this broker runs with access.control=off; connect without credentials",
      );
    }
    const step = this.#host.authenticator.beginSasl(this.#connection, mechanism);
    return {
      step: async (message) => {
        const { response, identity } = await step(message);
        return identity === undefined ? { response } : { response, session: this.#open(identity) };
      },
    };
  }

  suspendDeadline(): () => void {
    this.#deadlineSuspensions += 1;
    return () => {
      this.#deadlineSuspensions -= 1;
      this.#unauthenticatedSinceMs = this.#host.clock.monotonicMs();
    };
  }

  isDue(wallMs: number): boolean {
    return wallMs >= this.#expiresMs || !this.isAuthenticated;
  }

  hasSessionOf(users: ReadonlySet<string>): boolean {
    for (const { identity } of this.#sessions.values()) if (users.has(identity.user)) return true;
    return false;
  }

  review(): void {
    const { clock } = this.#host;
    const renewable = this.#connection.checksExpiry === true ? [...this.#sessions.keys()].at(-1) : undefined;
    for (const [key, { identity }] of this.#sessions) {
      if (key === renewable && identity.mechanism === "OAUTHBEARER") continue;
      const cause = this.#invalidity(identity);
      if (cause !== undefined) this.#end(key, cause);
    }
    if (clock.wallMs() >= (this.#connection.certificate?.expiresMs ?? Number.POSITIVE_INFINITY))
      this.drop("the client certificate has expired");
    else if (this.#isOverdue() && !this.isVerifying) this.drop(missedDeadline);
    this.#updateExpiry();
  }

  drop(cause: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#drop(cause);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#counted.clear();
    this.#host.shares?.remove(this);
    this.#sessions.clear();
    this.#headers?.clear();
    this.#host.changed(this);
  }

  /**
   * Whether a gateway relays this connection. Its node has then already audited the login and counted the caller's
   * connection.
   */
  get #isRelayed(): boolean {
    return this.#connection.relayed !== undefined;
  }

  #isOverdue(): boolean {
    const waitedMs = this.#host.clock.monotonicMs() - this.#unauthenticatedSinceMs;
    return !this.isAuthenticated && this.#deadlineSuspensions === 0 && waitedMs >= loginMsMax;
  }

  #updateExpiry(): void {
    this.#expiresMs = this.#connection.certificate?.expiresMs ?? Number.POSITIVE_INFINITY;
    for (const { identity } of this.#sessions.values())
      this.#expiresMs = Math.min(this.#expiresMs, identity.expiresMs ?? Number.POSITIVE_INFINITY);
  }

  #implicitIdentity(): Identity {
    const { mode, audit } = this.#host.policy;
    const { certificate, relayed } = this.#connection;
    if (mode !== "off" && relayed !== undefined && relayed.mechanism !== "none")
      return { user: relayed.user, mechanism: relayed.mechanism, userId: relayed.userId };
    if (mode === "off" || (mode === "permissive" && certificate === undefined))
      return { user: anonymousUser, mechanism: "none" };
    const user = certificate?.commonName ?? "";
    const problem = userNameProblem(user);
    if (problem === undefined) return { user, mechanism: "certificate", expiresMs: certificate!.expiresMs };
    const cause =
      certificate === undefined
        ? `this listener needs a login: ${this.#host.authenticator.describeLogins(this.#connection)}`
        : `the client certificate's common name is not acceptable: ${problem}`;
    audit.loginFailed(this.#connection, { user: undefined, mechanism: certificate && "certificate", cause });
    throw loginFailure(cause);
  }

  /** Why the login no longer holds, if it does not. */
  #invalidity(identity: Identity): string | undefined {
    const { clock, directory } = this.#host;
    if (clock.wallMs() >= (identity.expiresMs ?? Number.POSITIVE_INFINITY)) return "the login has expired";
    if (directory.isRemoved(identity)) return "the user was removed";
    if (directory.isCurrent(identity)) return undefined;
    return identity.accessKeyId === undefined ? "the user's password has changed" : "the access key was deleted";
  }

  /**
   * Opens a session for an identity.
   * @param isLogin false if an earlier login is resumed.
   */
  #open(identity: Identity, isLogin = true): Session<Services> {
    const { policy, tokens, directory } = this.#host;
    const { user, person, mechanism, userId, passwordVersion, accessKeyId, expiresMs } = identity;
    const invalidity = this.#invalidity(identity);
    if (invalidity !== undefined) throw loginFailure(invalidity);
    // An acks=0 producer may close its connection before its last requests have run.
    if (this.#isClosed && policy.mode === "enforce" && mechanism !== "certificate")
      throw loginFailure("the connection has closed");
    const key = JSON.stringify([user, person, mechanism, userId, passwordVersion ?? accessKeyId, expiresMs]);
    const known = this.#sessions.get(key);
    if (known !== undefined) {
      this.#sessions.delete(key);
      this.#sessions.set(key, known);
      return known.session;
    }

    this.#requireMemory(user);
    const usage = this.#count(identity);
    const caller = new Caller(policy, this.#connection, identity);
    const isNode = isNodePrincipal(this.#connection.relayed);
    const ending = new AbortController();
    const session: Session<Services> = {
      user,
      person,
      principal: {
        user,
        mechanism,
        userId,
        host: policy.mode === "off" ? "" : caller.host,
        protocol: this.#connection.protocol,
      },
      services: this.#bind(caller),
      permissions: caller,
      produceQuota: isNode ? unlimited : usage.produce,
      fetchQuota: isNode ? unlimited : usage.fetch,
      quotasOf: (clientId) => (isNode ? session : this.#host.quotas.ofClient(user, clientId, session)),
      expiresMs,
      ended: ending.signal,
      retain: () => this.#retain(open),
      token: () => tokens.issue(identity),
      watchPassword: () => directory.watch(identity),
    };
    const open: OpenSession<Services> = { identity, caller, ending, session, uses: 0 };
    if (isLogin && policy.mode !== "off" && !this.#isRelayed)
      policy.audit.login(this.#connection, user, mechanism, person);
    if (this.#isClosed) return session;
    this.#sessions.set(key, open);
    this.#expiresMs = Math.min(this.#expiresMs, expiresMs ?? Number.POSITIVE_INFINITY);
    for (const [other, { session: opened }] of this.#sessions)
      if (opened === this.#provisional) this.#end(other, "replaced by a login");
    this.#scheduleEviction();
    this.#host.changed(this);
    return session;
  }

  #retain(open: OpenSession<Services>): () => void {
    open.uses += 1;
    return () => {
      open.uses -= 1;
      this.#scheduleEviction();
    };
  }

  /**
   * Schedules the eviction of surplus sessions. It is deferred, so that the transport can first retain the
   * sessions of this turn.
   */
  #scheduleEviction(): void {
    if (this.#sessions.size <= sessionsPerConnectionMax || this.#isEvictionScheduled) return;
    this.#isEvictionScheduled = true;
    this.#host.clock.defer(() => {
      this.#isEvictionScheduled = false;
      const idle = [...this.#sessions].filter(([, { uses }]) => uses === 0);
      for (const [key] of idle.slice(0, -sessionsPerConnectionMax)) {
        // Ending one session can close the connection, and with it all others.
        if (this.#sessions.has(key)) this.#end(key, "the connection has too many sessions");
      }
    });
  }

  /**
   * Checks the memory budget for a user's connection. A rejected connection is dropped, since it would otherwise
   * keep the memory that other users need.
   */
  #requireMemory(user: string): void {
    if (this.isOfGateway || this.#isRelayed || this.#isClosed) return;
    try {
      this.#host.shares?.admit(this, user);
    } catch (error) {
      this.#host.clock.setTimer(rejectedLoginMs, () => {
        if (this.#sessions.size === 0) this.drop("the node has no memory for the connection");
      });
      throw error;
    }
  }

  /** Counts the connection once per user. */
  #count(identity: Identity): Usage {
    const { user, mechanism } = identity;
    const { policy } = this.#host;
    try {
      const isExempt = policy.mode === "off" || policy.authorizer.isSuperUser(user);
      const usage = this.#counted.add(identity, isExempt);
      if (this.#isClosed) this.#counted.clear();
      return usage;
    } catch (error) {
      policy.audit.loginFailed(this.#connection, { user, mechanism, cause: (error as Error).message });
      throw error;
    }
  }

  #end(key: string, cause: string): void {
    const { identity, caller, ending } = this.#sessions.get(key)!;
    const { user } = identity;
    this.#sessions.delete(key);
    // Requests that arrived before an expiry or a password change still run.
    if (this.#host.directory.isRemoved(identity)) caller.revoke();
    if (!this.hasSessionOf(new Set([user]))) this.#counted.remove(user);
    this.#unauthenticatedSinceMs = this.#host.clock.monotonicMs();
    this.#host.changed(this);
    ending.abort(loginFailure(cause));
  }
}
