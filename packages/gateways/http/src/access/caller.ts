// The authenticated caller of one request, and the SDK client that acts for it.

import type { ServerResponse } from "node:http";
import { ChangeError, type Varve } from "@varve/client";
import { type ActingClient, actingClient, type ClientLease, type Gateway, holderOf } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import type { Permissions, Principal, RateQuota, Session } from "@varve/security";
import { onRequestEnd } from "../request-end.ts";

/** A browser's login. */
export interface CallerLogin {
  readonly ended: AbortSignal;
  readonly expiresMs: number;
}

export class Caller {
  readonly principal: Principal;
  /** The person behind the login, if several people share its user. See `Session.person`. */
  readonly person: string | undefined;
  /** The user or address whose share of the node's pools the request uses. */
  readonly holder: string;
  readonly login: CallerLogin | undefined;
  /** Returns a session token with which the caller's login can be resumed. See `Session.token`. */
  readonly token: () => string;
  /** False once the user's password has changed since the request began. */
  readonly isPasswordCurrent: () => boolean;
  /**
   * The caller's permissions, according to this node's copy of the ACLs. Calls made through `client` need no check
   * here, since the brokers check them.
   */
  readonly permissions: Permissions;
  /**
   * The produce quota for records that the node writes as itself on the caller's behalf. The brokers charge the
   * calls of `client`.
   */
  readonly produceQuota: RateQuota;
  readonly fetchQuota: RateQuota;
  /** When the login expires, in Unix time. */
  readonly expiresMs: number | undefined;
  /** Set this to keep `signal` from aborting when the node is cut off from the cluster. */
  outlastsOutage = false;
  readonly #gateway: Gateway;
  readonly #response: ServerResponse;
  /** The signals that abort when the caller's login ends. */
  readonly #endings: readonly AbortSignal[];
  #controller: AbortController | undefined;
  #lease: Promise<ClientLease> | undefined;

  constructor(gateway: Gateway, session: Session<unknown>, response: ServerResponse, ip: string, login?: CallerLogin) {
    this.principal = session.principal;
    this.person = session.person;
    this.holder = holderOf(session.principal, ip);
    this.login = login && { ended: login.ended, expiresMs: login.expiresMs };
    this.token = session.token;
    this.isPasswordCurrent = session.watchPassword();
    this.permissions = session.permissions;
    this.produceQuota = session.produceQuota;
    this.fetchQuota = session.fetchQuota;
    this.expiresMs = login?.expiresMs ?? session.expiresMs;
    this.#gateway = gateway;
    this.#response = response;
    this.#endings = login === undefined ? [session.ended] : [session.ended, login.ended];
  }

  /**
   * Aborts with a `ClusterError` when the response or its connection closes, and when the login
   * ends: the user is removed, logs out, or the token expires. It also aborts if the response is overdue
   * on a node that is cut off from the cluster.
   */
  get signal(): AbortSignal {
    this.#controller ??= this.#watch();
    return this.#controller.signal;
  }

  /** Returns an SDK client that acts as the caller. It is valid until `signal` aborts. Never close it. */
  async client(): Promise<Varve> {
    const { signal } = this;
    signal.throwIfAborted();
    this.#lease ??= this.#gateway.acquire(this.principal, signal).then((lease) => this.#keep(lease));
    return (await this.#lease).varve;
  }

  /**
   * Returns an SDK client for reading a topic, which may be the node's own, so check the caller's permission
   * first. Valid until `signal` aborts.
   */
  async clientFor(topic: string): Promise<ActingClient> {
    this.signal.throwIfAborted();
    return this.#keep(await actingClient(this.#gateway, this.principal, [topic], this.signal));
  }

  #keep<Lease extends Disposable>(lease: Lease): Lease {
    const { signal } = this;
    if (signal.aborted) lease[Symbol.dispose]();
    else signal.addEventListener("abort", () => lease[Symbol.dispose]());
    return lease;
  }

  #watch(): AbortController {
    const controller = new AbortController();
    const stopWatching = this.#gateway.cluster.watchRequest?.((error) => {
      const { headersSent, req } = this.#response;
      if (headersSent || this.outlastsOutage) return;
      controller.abort(req.method === "GET" ? error : new ChangeError(error.code, error.message, "unknown"));
    });
    const end = () => {
      stopWatching?.();
      for (const ending of this.#endings) ending.removeEventListener("abort", end);
      controller.abort(this.#endings.find(({ aborted }) => aborted)?.reason ?? closed);
    };
    for (const ending of this.#endings) ending.addEventListener("abort", end);
    onRequestEnd(this.#response, end);
    if (this.#endings.some(({ aborted }) => aborted)) end();
    return controller;
  }
}

const closed = new ClusterError("NETWORK_EXCEPTION", "the request has ended");
