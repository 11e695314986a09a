// The connections to the brokers of a Varve source: one for calls, and a fetch stream for each fetch in flight.

import type { ClusterDescription, FetchRequest, FetchResult, SourceAccess } from "@varve/api";
import { ClusterError, failureOf, type NodeId, replaceWildcard } from "@varve/model";
import { type MessageNetwork, retainAll, untilAborted } from "@varve/runtime";
import {
  callerQuietMs,
  type FetchCall,
  type GrpcCaller,
  grpcCaller,
  secureNetwork,
  watchedNetwork,
} from "@varve/transport-grpc";
import type { MirrorPorts } from "../context.ts";

const callTimeoutMs = 10_000;

interface Stream {
  readonly caller: GrpcCaller;
  readonly call: FetchCall;
}

export class VarveBrokers {
  readonly #ports: MirrorPorts;
  readonly #access: SourceAccess;
  readonly #network: MessageNetwork;
  readonly #callers = new Map<string, GrpcCaller>();
  readonly #idle = new Set<Stream>();
  #addresses = new Map<NodeId, string>();
  #preferred: string;
  #isClosed = false;

  constructor(ports: MirrorPorts, access: SourceAccess) {
    const { clock, entropy, hashing, network } = ports;
    const { tls, serverName, login, addresses } = access;
    this.#ports = ports;
    this.#access = access;
    this.#preferred = addresses[0]!;
    this.#network = secureNetwork(watchedNetwork(network, ports.clock, callerQuietMs), {
      clock,
      tls: tls && { material: () => tls, serverName },
      login: login && {
        clock,
        entropy,
        hashing,
        credentials: async () => (login.mechanism === "OAUTHBEARER" ? { ...login, token: await login.token() } : login),
      },
    });
  }

  /**
   * Runs a call on any broker of the source. Tries each known address once, and updates the broker
   * list from those that respond.
   */
  async onAny<Result>(
    call: (caller: GrpcCaller, cluster: ClusterDescription) => Promise<Result>,
    signal: AbortSignal,
  ): Promise<Result> {
    let firstError: unknown;
    const known = new Set([this.#preferred, ...this.#addresses.values(), ...this.#access.addresses]);
    for (const address of known) {
      try {
        const caller = this.#callerAt(address);
        const cluster = await caller.admin.describeCluster(signal);
        this.#addresses = new Map(cluster.brokers.map((one) => [one.id, replaceWildcard(one.address, address)]));
        const result = await call(caller, cluster);
        this.#preferred = address;
        for (const old of this.#callers.keys()) if (!known.has(old)) this.#disconnect(old);
        return result;
      } catch (error) {
        signal.throwIfAborted();
        failureOf(error);
        firstError ??= error;
      }
    }
    throw firstError;
  }

  /**
   * Returns the connection to a broker of the source.
   * @throws {ClusterError} if the broker is unknown, or its host is not allowed.
   */
  caller(id: NodeId): GrpcCaller {
    return this.#callerAt(this.#addressOf(id));
  }

  /**
   * Fetches from a broker of the source. The caller must release the returned buffers.
   * @throws {ClusterError}
   */
  async fetch(id: NodeId, request: FetchRequest, signal: AbortSignal): Promise<readonly FetchResult[]> {
    const address = this.#addressOf(id);
    const stream =
      [...this.#idle].find(({ caller, call }) => caller.address === address && call.isReady) ?? this.#open(address);
    this.#idle.delete(stream);
    const response = new Promise<readonly FetchResult[]>((resolve, reject) =>
      stream.call.send(request, (outcome, heldBytes) => {
        if (outcome instanceof ClusterError) return reject(outcome);
        for (const result of outcome) if (result.kind === "batches") retainAll(result.chunks);
        stream.call.release(heldBytes);
        resolve(outcome);
      }),
    );
    try {
      const results = await untilAborted(response, signal);
      if (this.#isClosed) stream.call.cancel();
      else this.#idle.add(stream);
      return results;
    } catch (error) {
      stream.call.cancel();
      throw error;
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const address of this.#callers.keys()) this.#disconnect(address);
    for (const { call } of this.#idle) call.cancel();
  }

  #addressOf(id: NodeId): string {
    const address = this.#addresses.get(id);
    if (address === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", `the source's broker ${id} is down`);
    return address;
  }

  #callerAt(address: string): GrpcCaller {
    if (!this.#callers.has(address)) this.#callers.set(address, this.#dial(address, false));
    return this.#callers.get(address)!;
  }

  #disconnect(address: string): void {
    void this.#callers.get(address)?.close();
    this.#callers.delete(address);
  }

  #open(address: string): Stream {
    const caller = this.#dial(address, true);
    const closed = () => {
      this.#idle.delete(stream);
      void caller.close();
    };
    const stream = { caller, call: caller.openFetch({ ready() {}, closed }) };
    return stream;
  }

  #dial(address: string, isData: boolean): GrpcCaller {
    if (this.#isClosed) throw new ClusterError("NETWORK_EXCEPTION", "the mirror has stopped");
    this.#access.checkAddress(address);
    return grpcCaller({ network: this.#network, address, clock: this.#ports.clock, callTimeoutMs, isData });
  }
}
