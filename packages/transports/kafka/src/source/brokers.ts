// Sends requests to the source's brokers over a pool of connections, with timeouts and throttling.

import type { SourceAccess } from "@varve/api";
import { ClusterError, type NodeId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ApiSchema, Draft } from "../wire/schema.ts";
import { type CallOptions, type Reply, SourceConnection } from "./connection.ts";
import { handshake, type SourcePorts } from "./handshake.ts";

const connectTimeoutMs = 10_000;
export const requestTimeoutMs = 30_000;
const throttleMsMax = 30_000;
/**
 * How long an idle connection to the source is reused. Load balancers silently drop those that have been idle for
 * a few minutes.
 */
const idleMsMax = 180_000;
/** How much of a SASL session's lifetime a connection is used for. */
const sessionShare = 0.8;

interface Pooled {
  readonly connection: SourceConnection;
  /**
   * The monotonic time from which the connection is idle. It is Infinity during a call; a throttled connection is
   * muted until then.
   */
  idleFromMs: number;
  readonly expiresMs: number;
}

interface RequestOptions<Api extends ApiSchema> extends CallOptions<Api> {
  /** How long the broker may hold the request. */
  readonly waitMs?: number;
}

export class SourceBrokers {
  /** The source brokers' addresses, from the latest metadata. */
  addresses: ReadonlyMap<NodeId, string> = new Map();
  /** The APIs of the broker that responded last. */
  apiKeys: Pick<ReadonlySet<number>, "has"> = new Set();
  readonly #ports: SourcePorts;
  readonly #access: SourceAccess;
  readonly #pool = new Set<Pooled>();
  /**
   * When each throttle ends, by address and API, since Kafka has separate quotas for fetches and for other
   * requests.
   */
  readonly #throttledUntilMs = new Map<string, number>();
  /** The abort controllers of the calls in progress. */
  readonly #running = new Set<AbortController>();
  /** The number of failed calls, which selects the address that `callAny` tries first. */
  #failures = 0;
  #isClosed = false;

  constructor(ports: SourcePorts, access: SourceAccess) {
    this.#ports = ports;
    this.#access = access;
  }

  /** The version of `api` that a call to the broker uses. */
  async version(nodeId: NodeId, api: ApiSchema, signal: AbortSignal): Promise<number> {
    return this.#use(
      this.#addressOf(nodeId),
      api,
      { signal },
      async ({ connection }) => connection.versions.get(api.key) ?? -1,
    );
  }

  async call<Api extends ApiSchema>(
    nodeId: NodeId,
    api: Api,
    request: Draft<Api["request"]>,
    options: RequestOptions<Api>,
  ): Promise<Reply<Api>> {
    return this.#call(this.#addressOf(nodeId), api, request, options);
  }

  /** Tries the configured and the advertised addresses in turn, until one responds or the timeout has passed. */
  async callAny<Api extends ApiSchema>(
    api: Api,
    request: Draft<Api["request"]>,
    signal: AbortSignal,
  ): Promise<Reply<Api>> {
    const { clock } = this.#ports;
    const addresses = [...new Set([...this.#access.addresses, ...this.addresses.values()])];
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    const first = this.#failures;
    let firstError: ClusterError | undefined;
    for (let at = first; at < first + addresses.length && clock.monotonicMs() < deadlineMs; at++) {
      try {
        return await this.#call(addresses[at % addresses.length]!, api, request, { signal });
      } catch (error) {
        if (signal.aborted || !(error instanceof ClusterError)) throw error;
        this.#failures = at + 1;
        firstError ??= error;
      }
    }
    throw firstError ?? new ClusterError("INVALID_REQUEST", "the source has no address");
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#running) call.abort(closedError());
    for (const { connection } of this.#pool) connection.close();
    this.#pool.clear();
  }

  #addressOf(nodeId: NodeId): string {
    const address = this.addresses.get(nodeId);
    if (address !== undefined) return address;
    throw new ClusterError("BROKER_NOT_AVAILABLE", `the source does not list broker ${nodeId}; is it down?`);
  }

  #call<Api extends ApiSchema>(
    address: string,
    api: Api,
    request: Draft<Api["request"]>,
    options: RequestOptions<Api>,
  ): Promise<Reply<Api>> {
    return this.#use(address, api, options, async (pooled, signal) => {
      const response = await pooled.connection.call(api, request, { ...options, signal });
      this.apiKeys = pooled.connection.versions;
      const { throttleTimeMs = 0 } = response as { readonly throttleTimeMs?: number };
      if (throttleTimeMs > 0) {
        pooled.idleFromMs = this.#ports.clock.monotonicMs() + Math.min(throttleTimeMs, throttleMsMax);
        this.#throttledUntilMs.set(`${address} ${api.name}`, pooled.idleFromMs);
      }
      return response;
    });
  }

  /** Runs `task` on a connection of its own. Its signal also aborts on a timeout and on `close`. */
  async #use<Result>(
    address: string,
    api: ApiSchema,
    { signal, waitMs = 0 }: { readonly signal: AbortSignal; readonly waitMs?: number },
    task: (pooled: Pooled, signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const { clock } = this.#ports;
    signal.throwIfAborted();
    if (this.#isClosed) throw closedError();
    const call = new AbortController();
    const abort = () => call.abort(signal.reason);
    const within = async <Value>(timeoutMs: number, what: string, run: () => Promise<Value>): Promise<Value> => {
      const timer = clock.setTimer(timeoutMs, () =>
        call.abort(
          new ClusterError("REQUEST_TIMED_OUT", `the source at ${address} did not ${what} in ${timeoutMs} ms`),
        ),
      );
      return run().finally(() => timer.cancel());
    };
    signal.addEventListener("abort", abort);
    this.#running.add(call);
    let pooled: Pooled | undefined;
    try {
      const throttleMs = (this.#throttledUntilMs.get(`${address} ${api.name}`) ?? 0) - clock.monotonicMs();
      if (throttleMs > 0) await sleep(clock, Math.ceil(throttleMs), call.signal);
      pooled = this.#takeIdle(address, waitMs);
      pooled ??= await within(connectTimeoutMs, "complete a Kafka handshake", () =>
        this.#connect(address, call.signal),
      );
      const taken = pooled;
      const result = await within(requestTimeoutMs + waitMs, `respond to ${api.name}`, () => task(taken, call.signal));
      if (taken.idleFromMs === Number.POSITIVE_INFINITY) taken.idleFromMs = clock.monotonicMs();
      return result;
    } catch (error) {
      pooled?.connection.close();
      throw error;
    } finally {
      signal.removeEventListener("abort", abort);
      this.#running.delete(call);
    }
  }

  /** Takes an idle connection to a broker from the pool, and drops those that are of no more use. */
  #takeIdle(address: string, waitMs: number): Pooled | undefined {
    const nowMs = this.#ports.clock.monotonicMs();
    let found: Pooled | undefined;
    for (const pooled of this.#pool) {
      const { connection, idleFromMs, expiresMs } = pooled;
      const isIdle = idleFromMs <= nowMs;
      if (isIdle && (nowMs + waitMs >= expiresMs || nowMs - idleFromMs >= idleMsMax)) connection.close();
      if (connection.isClosed) this.#pool.delete(pooled);
      else if (isIdle && connection.address === address) found ??= pooled;
    }
    if (found !== undefined) found.idleFromMs = Number.POSITIVE_INFINITY;
    return found;
  }

  async #connect(address: string, signal: AbortSignal): Promise<Pooled> {
    this.#access.checkAddress(address);
    const connection = new SourceConnection(address);
    const startMs = this.#ports.clock.monotonicMs();
    try {
      const lifetimeMs = await handshake(connection, this.#ports, this.#access, signal);
      signal.throwIfAborted();
      const pooled = {
        connection,
        idleFromMs: Number.POSITIVE_INFINITY,
        expiresMs: startMs + sessionShare * lifetimeMs,
      };
      this.#pool.add(pooled);
      return pooled;
    } catch (error) {
      connection.close();
      throw error;
    }
  }
}

function closedError(): ClusterError {
  return new ClusterError("NETWORK_EXCEPTION", "the mirror has closed its connections to the source");
}
