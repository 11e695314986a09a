// Short-lived tickets that stand in for a login in the URL of a stream. EventSource and WebSocket
// cannot send a header, and a browser keeps the login cookie from the pages of other sites.

import { Buffer } from "node:buffer";
import { FairPool } from "@varve/gateway";
import type { Clock, Entropy } from "@varve/runtime";
import { streamTicketMs, streamTicketsMax } from "../limits.ts";
import { HttpError } from "../problem.ts";
import type { Caller, CallerLogin } from "./caller.ts";

export interface Ticket {
  /** The session token of the user to whom the stream ticket was issued. It never leaves this process. */
  readonly token: string;
  /** The browser login that asked for the ticket. Its end also ends the ticket's streams. */
  readonly login: CallerLogin | undefined;
  readonly isPasswordCurrent: () => boolean;
  /** The monotonic time at which the ticket expires. */
  readonly untilMs: number;
  readonly share: Disposable;
}

export class StreamTickets {
  readonly #clock: Clock;
  readonly #entropy: Entropy;
  /**
   * The issued stream tickets (short-lived secrets that log a stream in through its URL), by their secret, oldest
   * first.
   */
  readonly #tickets = new Map<string, Ticket>();
  readonly #pool = new FairPool("stream tickets", streamTicketsMax);

  constructor({ clock, entropy }: { readonly clock: Clock; readonly entropy: Entropy }) {
    this.#clock = clock;
    this.#entropy = entropy;
  }

  /**
   * Issues a short-lived ticket, which logs a stream in through its URL.
   * @throws {PoolError}
   */
  issue(caller: Pick<Caller, "holder" | "login" | "expiresMs" | "token" | "isPasswordCurrent">): {
    readonly ticket: string;
    readonly expiresMs: number;
  } {
    const { holder, login, isPasswordCurrent, expiresMs = Number.POSITIVE_INFINITY } = caller;
    this.#expire();
    const ticket = Buffer.from(this.#entropy.bytes(32)).toString("base64url");
    const untilMs = this.#clock.monotonicMs() + streamTicketMs;
    this.#tickets.set(ticket, {
      token: caller.token(),
      login,
      isPasswordCurrent,
      untilMs,
      share: this.#pool.lease(holder),
    });
    return { ticket, expiresMs: Math.min(expiresMs, Math.floor(this.#clock.wallMs()) + streamTicketMs) };
  }

  /**
   * Looks up a ticket by its secret.
   * @throws {HttpError} 401 if it is unknown or has expired.
   */
  find(secret: string): Ticket {
    this.#expire();
    const ticket = this.#tickets.get(secret);
    if (ticket !== undefined && !ticket.login?.ended.aborted && ticket.isPasswordCurrent()) return ticket;
    throw new HttpError(
      401,
      "SASL_AUTHENTICATION_FAILED",
      "the ticket or its login has expired, or it is not from this node",
      {
        advice:
          "Get a new one with POST /v1/session/tickets, and open the stream at the same node with your last cursor.",
      },
    );
  }

  #expire(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [secret, { untilMs, share }] of this.#tickets) {
      if (untilMs > nowMs) break;
      this.#tickets.delete(secret);
      share[Symbol.dispose]();
    }
  }
}
