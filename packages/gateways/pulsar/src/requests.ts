// One connection's requests that wait for the cluster: bounds their number and time, and reports their errors.

import type { Connection } from "@varve/listener";
import { ClusterError, InvariantError } from "@varve/model";
import type { Clock, Logger } from "@varve/runtime";
import type { Client } from "./client.ts";
import { PulsarError, pulsarErrorOf } from "./errors.ts";
import { pulsarRequestMsMax, pulsarRequestsMax } from "./limits.ts";
import type { Long } from "./wire/protobuf.ts";

export type Work = (signal: AbortSignal) => Promise<void>;

export class Requests {
  readonly #ports: { readonly clock: Clock; readonly logger: Logger };
  readonly #connection: Connection;
  readonly #client: Client;
  readonly #running = new Set<AbortController>();
  #resume: (() => void) | undefined;

  constructor(ports: { readonly clock: Clock; readonly logger: Logger }, connection: Connection, client: Client) {
    this.#ports = ports;
    this.#connection = connection;
    this.#client = client;
  }

  /** Runs a request whose failure is reported with the command ERROR. */
  serve(requestId: Long, work: Work): void {
    this.run(work, (error) => this.#client.reply("error", { requestId, ...error.fields }));
  }

  /**
   * Runs a client's request.
   * @param work starts at once, and sends the response.
   */
  run(work: Work, failed: (error: PulsarError) => void): void {
    const request = new AbortController();
    const timer = this.#ports.clock.setTimer(pulsarRequestMsMax, () =>
      request.abort(new ClusterError("REQUEST_TIMED_OUT", `the cluster did not respond in ${pulsarRequestMsMax} ms`)),
    );
    if (this.#running.add(request).size >= pulsarRequestsMax) this.#resume ??= this.#connection.hold();
    void work(request.signal)
      .catch((error) => failed(this.#client.dialect.ofRequest(this.#errorOf(error))))
      .finally(() => {
        timer.cancel();
        this.#running.delete(request);
        this.#resume?.();
        this.#resume = undefined;
      });
  }

  abortAll(): void {
    for (const request of this.#running)
      request.abort(new ClusterError("NETWORK_EXCEPTION", "the connection has closed"));
  }

  #errorOf(error: unknown): PulsarError {
    if (error instanceof InvariantError) throw error;
    if (error instanceof PulsarError || error instanceof ClusterError) return pulsarErrorOf(error);
    this.#ports.logger.error("a Pulsar request failed", { error: error as Error });
    return new PulsarError("ServiceNotReady", "the gateway failed to serve the request");
  }
}
