// The supervisor's end of the channel to one broker process.

import { Channel } from "./channel.ts";
import type { BrokerCalls, Probe, ProbeOutcome, ProbeResults, SupervisorCalls } from "./protocol.ts";

/**
 * How long the supervisor waits for a broker to answer a health probe. It is below the usual timeouts of probes
 * and scrapes.
 */
const probeTimeoutMs = 3_000;

export class BrokerLink {
  isClosed = false;
  readonly #channel: Channel<BrokerCalls>;
  /**
   * The pending call to the broker process for each kind of probe, such as readiness or metrics. Requests share
   * the call, so that they cannot pile up for a process that hangs.
   */
  readonly #probing = new Map<Probe, Promise<ProbeOutcome<unknown>>>();
  /** The functions that end the wait for each pending probe of the broker process. */
  readonly #cancels = new Set<() => void>();

  constructor(calls: SupervisorCalls, send: (message: object) => void) {
    this.#channel = new Channel(calls, send);
  }

  receive(message: unknown): void {
    this.#channel.receive(message);
  }

  probe<Name extends Probe>(probe: Name): Promise<ProbeOutcome<ProbeResults[Name]>> {
    if (!this.#probing.has(probe)) this.#probing.set(probe, this.#call(probe));
    return this.#probing.get(probe) as Promise<ProbeOutcome<ProbeResults[Name]>>;
  }

  /** Closes the link, and ends the pending probes. Call it when the broker's process has exited. */
  close(): void {
    this.isClosed = true;
    this.#channel.close();
    for (const cancel of this.#cancels) cancel();
  }

  #call(probe: Probe): Promise<ProbeOutcome<unknown>> {
    const { promise, resolve } = Promise.withResolvers<ProbeOutcome<unknown>>();
    const timer = setTimeout(() => resolve({ kind: "silent" }), probeTimeoutMs);
    const end = (result?: unknown) => {
      clearTimeout(timer);
      this.#cancels.delete(end);
      this.#probing.delete(probe);
      resolve(result === undefined ? { kind: "absent" } : { kind: "ok", result });
    };
    this.#cancels.add(end);
    void this.#channel.remote.probe(probe).then(end);
    return promise;
  }
}
