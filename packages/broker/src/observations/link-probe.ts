// Probes the link to one peer, on a connection that this broker has dialled. Hearing from the peer
// proves less: a firewall may pass only the peer's own connections, and a path with a wrong MTU only
// small packets.

import { failureOf } from "@varve/model";

/** The payload of a large ping to a peer, which fills a jumbo frame in the request and in the response. */
const largePadding = new Uint8Array(9_216);
const noPadding = new Uint8Array();
/** One in this many routine pings to a peer carries a large payload, to detect a path that drops large packets. */
const routineProbesPerLarge = 16;
/** The interval between pings to a peer whose network link is suspected of failing. */
const doubtIntervalMs = 500;
/**
 * After two large pings to a peer have returned slowly, pings stay small for this many times their round trip, to
 * spare a slow link.
 */
const restFactor = 30;
const restMsMax = 10_000;

/**
 * Why a peer should be pinged now to test the network link, if it should. "routine" means that this peer is next
 * in the regular rotation. "doubt" means that a commit is late or one end is demoted, so the pings are large and
 * frequent.
 */
export type ProbeReason = "routine" | "doubt" | undefined;

export class LinkProbe {
  readonly #send: (padding: Uint8Array) => Promise<unknown>;
  #isPending = false;
  #routineProbes = 0;
  /** The time until the next ping with a large payload may be sent to the peer. */
  #restMs = 0;
  /** The round trip time of the previous large ping. A single slow one has probably waited out an outage. */
  #lastLargeMs = 0;
  #sinceSentMs = doubtIntervalMs;
  /** The time since the first unanswered ping to the peer was sent; undefined if the last ping has returned. */
  #failingMs: number | undefined;

  /**
   * Creates the tester of the network link to one peer.
   * @param send sends one ping, and rejects if no response arrives.
   */
  constructor(send: (padding: Uint8Array) => Promise<unknown>) {
    this.#send = send;
  }

  /** For how long no ping to this peer has had a response, not counting this process's own stalls. */
  get failingMs(): number {
    return this.#failingMs ?? 0;
  }

  /** Shortens the time for which this link counts as failing, because the fault during `durationMs` lay elsewhere. */
  excuse(durationMs: number): void {
    if (this.#failingMs !== undefined) this.#failingMs = Math.max(0, this.#failingMs - durationMs);
  }

  /**
   * Advances time, and pings the peer if a test of the link is due.
   * @param awakeMs the elapsed time without this process's own stalls, from `tickWhileAwake`.
   */
  tick(awakeMs: number, reason: ProbeReason): void {
    this.#sinceSentMs += Math.abs(awakeMs);
    this.#restMs -= Math.abs(awakeMs);
    if (this.#failingMs !== undefined) this.#failingMs = Math.max(0, this.#failingMs + awakeMs);
    if (this.#isPending) return;
    if (reason === "doubt" || this.#failingMs !== undefined) {
      if (this.#sinceSentMs >= doubtIntervalMs) void this.#probe(this.#restMs > 0 ? noPadding : largePadding);
    } else if (reason === "routine")
      void this.#probe(++this.#routineProbes % routineProbesPerLarge === 0 ? largePadding : noPadding);
  }

  async #probe(padding: Uint8Array): Promise<void> {
    this.#isPending = true;
    this.#sinceSentMs = 0;
    this.#failingMs ??= 0;
    const hasReturned = await this.#send(padding).then(
      () => true,
      (error: unknown) => void failureOf(error),
    );
    this.#isPending = false;
    if (!hasReturned) return;
    this.#failingMs = undefined;
    if (padding !== largePadding) return;
    this.#restMs = Math.min(restMsMax, restFactor * Math.min(this.#lastLargeMs, this.#sinceSentMs));
    this.#lastLargeMs = this.#sinceSentMs;
  }
}
