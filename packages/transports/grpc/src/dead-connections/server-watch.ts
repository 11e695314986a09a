// Watches the connections to one address, and probes the server on a new connection while one of them is overdue.

import type { MessageConnection } from "@varve/runtime";
import { tickMs, type WatchedConnection } from "./watched-connection.ts";

/**
 * The gRPC method that is called to test whether a server is alive. No server implements it, so every release
 * rejects it from memory, and without a login.
 */
const probeMethod = "/varve.v1.Probe/Connection";
/**
 * A call that tests whether a server is alive is repeated after this time without a response, which avoids the
 * kernel's SYN backoff.
 */
const probeMsMax = 1_000;

interface Probe {
  readonly connection: MessageConnection;
  ageMs: number;
  /** How long the server took to respond to this liveness test; undefined until it has. */
  latencyMs: number | undefined;
}

export class ServerWatch {
  readonly connections: Set<WatchedConnection> = new Set();
  readonly #dial: () => MessageConnection;
  #probe: Probe | undefined;

  constructor(dial: () => MessageConnection) {
    this.#dial = dial;
  }

  get awaitsInput(): boolean {
    return [...this.connections].some(({ awaitsInput }) => awaitsInput);
  }

  tick(wasDormant: boolean): void {
    const connections = [...this.connections];
    for (const connection of connections) connection.tick(wasDormant);
    // Connections tend to die together. An idle one would otherwise make its next caller wait all over again.
    if (connections.some(({ isSlow }) => isSlow)) for (const connection of connections) connection.suspect();
    if (!connections.some(({ isInUse, isOverdue }) => isInUse && isOverdue)) return this.endProbe();
    const probe = this.#probe;
    if (probe === undefined) return this.#startProbe();
    probe.ageMs += tickMs;
    if (probe.latencyMs === undefined) {
      if (probe.ageMs >= probeMsMax) this.#startProbe();
      return;
    }
    // A server that resumes needs a moment to respond on all its connections, and longer over a congested link.
    if (probe.ageMs < 2 * (probe.latencyMs + tickMs)) return;
    for (const connection of connections)
      if (connection.isOverdue && connection.pingAgeMs >= probe.ageMs) connection.replace();
    this.endProbe();
  }

  endProbe(): void {
    void this.#probe?.connection.close();
    this.#probe = undefined;
  }

  #startProbe(): void {
    this.endProbe();
    const probe: Probe = { connection: this.#dial(), ageMs: 0, latencyMs: undefined };
    this.#probe = probe;
    const stream = probe.connection.open(probeMethod, {
      message() {},
      room() {},
      ended() {},
      closed({ status, isTlsFailure }) {
        if (status !== "UNAVAILABLE" && status !== "CANCELLED" && !isTlsFailure) probe.latencyMs = probe.ageMs;
      },
    });
    stream.end();
  }
}
