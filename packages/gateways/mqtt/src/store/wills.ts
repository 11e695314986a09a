// Publishes the wills of sessions without a connection, and ends the sessions that the catalog does not
// expire in time: those of failed nodes, and those from before `mqtt.session.expiry.max.ms` was lowered.

import type { CatalogEntry } from "@varve/api";
import type { BusCaller, Gateway, WriteTicket } from "@varve/gateway";
import { ClusterError, type ErrorCode, type Failure, failureOf, invariant, textOfSubject } from "@varve/model";
import type { Counter, Timer } from "@varve/runtime";
import type { Principal } from "@varve/security";
import { withDeadline } from "../deadline.ts";
import { decodePublication, type Message, messageOf, toOutgoing } from "../mapping/index.ts";
import { type Retained, withoutQuotas } from "../retained/index.ts";
import { type ClaimHolder, offlineChange, type SessionClaim } from "./claim.ts";
import type { SessionStore } from "./session-store.ts";
import { clientIdOfKey, expiresAtMs, hashOf, type StoredSession, willDueAtMs } from "./stored-session.ts";

/**
 * The delay between different nodes' attempts to handle a due will or an expired session. Every node would handle
 * every session, in an order that depends on its key, so the first normally does it alone.
 */
const staggerMs = 1_000;
const retryMs = 2_000;
/** The longest timer for a will or an expiry. These are due by the wall clock, which can jump. */
const waitMsMax = 600_000;
/** The most sessions whose will or expiry is handled at once. */
const runningMax = 500;
/** The most stored bytes of the sessions that are handled at once. A decoded session takes several times as much. */
const runningBytesMax = 1_048_576;

/** The errors after which a will is not retried, since it would fail again. */
const rejectionCodes: readonly ErrorCode[] = [
  "TOPIC_AUTHORIZATION_FAILED",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
  "INVALID_REQUEST",
  "POLICY_VIOLATION",
];

/**
 * The `ClaimHolder` for publishing a will or expiring a session. It ignores requests to give the session up,
 * because it releases the session as soon as it can anyway.
 */
const brief: ClaimHolder = { evict() {} };

/** Returns a caller that acts for a session without a connection, with its user's current permissions. */
export function offlineCaller(gateway: Gateway, principal: Principal, clientId: string): BusCaller {
  const session = {
    principal,
    get permissions() {
      return gateway.permissionsOf(principal);
    },
  };
  return withoutQuotas(clientId, session);
}

export class Wills {
  readonly #gateway: Gateway;
  readonly #store: SessionStore;
  readonly #retained: Retained;
  readonly #signal: AbortSignal;
  readonly #outcomes: Counter<"result">;
  readonly #timers = new Map<string, Timer>();
  readonly #due = new Set<string>();
  /** One lasting iterator over the due sessions. A new iterator for each key would first skip the deleted ones. */
  readonly #dueKeys = this.#due.values();
  /**
   * The sessions with a due will or expiry that another node should have handled first. That node may just be
   * busy, so these come last.
   */
  readonly #overdue = new Set<string>();
  /**
   * The keys of `#overdue` as a stack. This node works from the end, since the busy node that should have handled
   * them works from the start. It may have keys that are no longer overdue.
   */
  readonly #overdueStack: string[] = [];
  #running = 0;
  #runningBytes = 0;

  /**
   * Starts publishing wills and expiring sessions.
   * @param signal ends the handling of other connections' sessions.
   */
  constructor(gateway: Gateway, store: SessionStore, retained: Retained, signal: AbortSignal) {
    this.#gateway = gateway;
    this.#store = store;
    this.#retained = retained;
    this.#signal = signal;
    this.#outcomes = gateway.ports.metrics.counter({
      name: "varve_mqtt_wills_total",
      help: "Wills of MQTT clients, by result: published or dropped.",
      labels: ["result"],
    });
    signal.addEventListener("abort", () => {
      for (const timer of this.#timers.values()) timer.cancel();
      this.#due.clear();
      this.#overdue.clear();
    });
  }

  /**
   * Publishes the session's will, or drops one that can never be published. The will's producer id and sequence
   * are stored first, so a write that arrives after another node has taken the session over is a duplicate, and
   * has no effect.
   * @returns the failure, if a later attempt may succeed.
   */
  async publish(claim: SessionClaim, session: StoredSession): Promise<ClusterError | undefined> {
    invariant(claim.owner !== undefined, "a will is published for a session that this node has not taken");
    const { clock, logger } = this.#gateway.ports;
    const clientId = clientIdOfKey(claim.key);
    const message = messageOf(decodePublication(session.will!.publication), clientId, clock.wallMs());
    const failure = await this.#write(claim, session, message).catch(failureOf);
    if (failure !== undefined && !rejectionCodes.includes(failure.code))
      return new ClusterError(failure.code, `cannot publish the will: ${failure.message}`);
    this.#outcomes.add(1, { result: failure === undefined ? "published" : "dropped" });
    if (failure === undefined) return undefined;
    logger.warn("dropped an MQTT will", { clientId, topic: textOfSubject(message.topic), cause: failure.message });
    return undefined;
  }

  /**
   * Ends this node's use of a session: publishes the will if it is due, and stores or deletes the session.
   * @throws as `SessionClaim.save`
   */
  async finish(claim: SessionClaim, session: StoredSession): Promise<void> {
    const nowMs = this.#gateway.ports.clock.wallMs();
    const isDone = willDueAtMs(session) <= nowMs && (await this.publish(claim, session)) === undefined;
    const will = isDone ? undefined : session.will;
    await claim.saveOffline(will === undefined && expiresAtMs(session) <= nowMs ? undefined : { ...session, will });
  }

  /**
   * Schedules the will or the expiry of the session with this key, after its stored entry or its holder has
   * changed.
   */
  review(key: string, delayMsMin = 0): void {
    this.#timers.get(key)?.cancel();
    this.#timers.delete(key);
    this.#due.delete(key);
    this.#overdue.delete(key);
    const entry = this.#store.mirror.get(key);
    if (entry === undefined || this.#signal.aborted) return;
    const dueAtMs = this.#dueAtMs(entry);
    if (dueAtMs === Number.POSITIVE_INFINITY) return;
    const { clock } = this.#gateway.ports;
    // An entry that this node still owns is usually about to change in the mirror.
    const rank = this.#rankOf(key);
    const turnMs = entry.owner === undefined ? rank * staggerMs : retryMs;
    const delayMs = Math.max(delayMsMin, Math.min(waitMsMax, dueAtMs - clock.wallMs())) + turnMs;
    const timer = clock.setTimer(delayMs, () => {
      this.#timers.delete(key);
      (rank === 0 ? this.#due : this.#overdue).add(key);
      if (rank > 0) this.#overdueStack.push(key);
      this.#runDue();
    });
    this.#timers.set(key, timer);
  }

  /**
   * Writes a will's message.
   * @returns or throws the failure.
   */
  async #write(claim: SessionClaim, session: StoredSession, message: Message): Promise<Failure | undefined> {
    const gateway = this.#gateway;
    const will = session.will!;
    const caller = offlineCaller(gateway, session.principal, clientIdOfKey(claim.key));
    const store = async (ticket: WriteTicket) => {
      will.ticket = ticket;
      const failure = await claim.save(session).catch(failureOf);
      // The failure's own error code could be mistaken for a permanent rejection of the will.
      if (failure !== undefined) throw new ClusterError("COORDINATOR_NOT_AVAILABLE", failure.message);
    };
    return withDeadline(gateway.ports.clock, "writing its record", undefined, async (signal) => {
      const writeRecord = () =>
        gateway.onceWriter.write(caller, toOutgoing(message), { ticket: will.ticket, store, signal });
      if (!message.retain || will.ticket !== undefined) return writeRecord();
      // The retained write fails if this node is fenced from here on.
      if (!this.#store.holds(claim)) return { code: "STALE_BROKER_EPOCH", message: "this node was fenced" };
      const channel = this.#retained.openChannel(caller, () => () => {});
      const denial = channel.check(message.topic, message.properties.responseTopic);
      return denial ?? this.#retained.retain(caller, message, signal, writeRecord);
    });
  }

  #dueAtMs(entry: CatalogEntry): number {
    const never = Number.POSITIVE_INFINITY;
    if (this.#store.isClaimed(entry.key)) return never;
    // A write with an unknown outcome can leave this node as the owner.
    if (entry.owner !== undefined) return entry.owner.nodeId === this.#gateway.nodeId ? 0 : never;
    try {
      const session = this.#store.decode(entry);
      const dueAtMs = Math.min(willDueAtMs(session), expiresAtMs(session));
      return Math.ceil(dueAtMs) < (entry.expiresAtMs ?? never) ? dueAtMs : never;
    } catch (error) {
      if (error instanceof ClusterError) return never;
      throw error;
    }
  }

  #rankOf(key: string): number {
    const nodes = this.#gateway.links.liveNodes();
    return (Math.max(0, nodes.indexOf(this.#gateway.nodeId)) + hashOf(key)) % Math.max(1, nodes.length);
  }

  #runDue(): void {
    while (this.#running < runningMax && this.#runningBytes < runningBytesMax) {
      const key = this.#due.size > 0 ? this.#dueKeys.next().value : this.#overdueStack.pop();
      if (key === undefined) return;
      if (!this.#due.delete(key) && !this.#overdue.delete(key)) continue;
      const bytes = this.#store.mirror.get(key)?.value.length ?? 0;
      this.#running += 1;
      this.#runningBytes += bytes;
      void this.#handle(key)
        .catch(failureOf)
        .then(() => {
          this.#running -= 1;
          this.#runningBytes -= bytes;
          this.review(key, retryMs);
          this.#runDue();
        });
    }
  }

  async #handle(key: string): Promise<void> {
    const store = this.#store;
    const entry = store.mirror.get(key);
    const { owner } = store;
    if (entry === undefined || owner === undefined || this.#dueAtMs(entry) > this.#gateway.ports.clock.wallMs()) return;
    const session = store.abandoned(entry);
    // Without a will, the session is due only because it has expired.
    if (entry.owner === undefined && session.will === undefined)
      return void (await store.write(offlineChange(key, undefined, entry.version)));
    const claim = await store.reserve(key, brief, this.#signal);
    try {
      if ((await claim.take(owner, entry.version, session)).kind === "written") await this.finish(claim, session);
    } finally {
      claim.release();
    }
  }
}
