// The connections of one simulated Kafka client. As in the Java client, there is one per broker,
// and a request that times out closes it.

import { ClusterError, type ErrorCode, errorName } from "@varve/model";
import { sleep } from "@varve/runtime";
import { type Decoded, type Draft, schemas } from "@varve/transport-kafka";
import { connectWire, type WireClient } from "../../support/clients/wire-client.ts";
import type { ClientContext } from "../clients/client.ts";
import { describeViolation } from "../invariants/table.ts";
import { type ApiName, recoverableErrors } from "./recoverable-errors.ts";
import { drawVersions, type Versions } from "./versions.ts";

export type Request<Api extends ApiName> = Draft<(typeof schemas)[Api]["request"]>;
export type Response<Api extends ApiName> = Decoded<(typeof schemas)[Api]["response"]>;

const connectTimeoutMs = 2_000;
const requestTimeoutMs = 3_000;

export class NetworkClient implements Disposable {
  readonly context: ClientContext;
  readonly versions: Versions;
  readonly #connections = new Map<string, WireClient>();

  constructor(context: ClientContext, minimumVersions: Partial<Versions> = {}) {
    this.context = context;
    this.versions = drawVersions(context.random, minimumVersions);
  }

  [Symbol.dispose](): void {
    for (const connection of this.#connections.values()) connection[Symbol.dispose]();
  }

  /** Calls for one address must not overlap. @returns undefined if the broker is unreachable. */
  async connect(address: string): Promise<WireClient | undefined> {
    if (this.#connections.get(address)?.isOpen) return this.#connections.get(address);
    const { tcp, clock } = this.context.ports;
    const timeout = new AbortController();
    const timer = clock.setTimer(connectTimeoutMs, () => timeout.abort());
    const connection = await connectWire(tcp, address, timeout.signal).catch(() => undefined);
    timer.cancel();
    if (connection !== undefined) this.#connections.set(address, connection);
    return connection;
  }

  /** Connects if necessary, then works like `callOn`. */
  async call<Api extends ApiName>(
    address: string,
    api: Api,
    request: Request<Api>,
    waitMs = 0,
  ): Promise<Response<Api> | undefined> {
    const connection = await this.connect(address);
    return connection && this.callOn(connection, api, request, waitMs);
  }

  /**
   * @param waitMs how long the broker may hold the request; extends the timeout.
   * @returns undefined if the connection closed first.
   */
  async callOn<Api extends ApiName>(
    connection: WireClient,
    api: Api,
    request: Request<Api>,
    waitMs: number,
  ): Promise<Response<Api> | undefined> {
    const timer = this.context.ports.clock.setTimer(waitMs + requestTimeoutMs, () => connection[Symbol.dispose]());
    try {
      return await connection.call(schemas[api], this.versions[api], request);
    } catch (error) {
      if (error instanceof ClusterError && error.code === "NETWORK_EXCEPTION") return undefined;
      throw error;
    } finally {
      timer.cancel();
    }
  }

  /**
   * Names an error code, and reports it if it is fatal to a real client.
   * @param errorCode undefined if there was no response.
   * @param hasCause whether the faults or requests so far justify a fatal error.
   */
  check(api: ApiName, errorCode: number | undefined, hasCause?: (error: ErrorCode) => boolean): ErrorCode | "NONE" {
    const { shared } = this.context;
    const error = errorCode === undefined ? "NETWORK_EXCEPTION" : errorCode === 0 ? "NONE" : errorName(errorCode);
    shared.world.trace.count(`kafka.${api}.${error}`);
    if (errorCode === undefined || error === "NONE") return error;
    const recoverable: readonly ErrorCode[] = recoverableErrors[api];
    if (!recoverable.includes(error) && !hasCause?.(error)) {
      shared.report(
        describeViolation("K1", `${api} v${this.versions[api]} returned ${error} to process ${this.context.process}`),
      );
    }
    return error;
  }

  backOff(): Promise<void> {
    return sleep(this.context.ports.clock, this.context.random.integer(20, 400));
  }
}
