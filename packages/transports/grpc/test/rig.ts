// A simulated listener with a mock API, and client streams that record their events.

import type { ClusterApi, FetchRequest, FetchResult, GroupApi, ProduceRequest, ProduceResult } from "@varve/api";
import { type Compression, type Offset, type TopicId, uuidToText } from "@varve/model";
import {
  type MessageConnection,
  type OutgoingStream,
  retain,
  type StreamEvents,
  type StreamStatus,
} from "@varve/runtime";
import { type Gatekeeper, openGatekeeper } from "@varve/security";
import { createWorld, healthyNetwork, noFaults, type SimNode, type World, type WorldFaults } from "@varve/sim";
import {
  type GrpcLimits,
  type GrpcListener,
  type GrpcServices,
  Health,
  messageBytesMax,
  serveGrpc,
} from "../src/index.ts";

const missing = (): never => {
  throw new Error("these tests have no codecs");
};
export const noCompression: Compression = { crc32c: missing, compress: missing, decompress: missing };

/** Lets microtasks run between two events of a world. */
export const turn = (): Promise<void> => new Promise((done) => setImmediate(done));

/** One call of the api that the test has not settled yet, or has. */
export interface Call<Request, Result> {
  readonly request: Request;
  readonly signal: AbortSignal;
  readonly atMs: number;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

export type ProduceCalled = Call<ProduceRequest, readonly ProduceResult[]>;
export type FetchCalled = Call<FetchRequest, readonly FetchResult[]>;

/**
 * The api as a test plays it: calls are kept until they are settled by hand, or by `onProduce` and
 * `onFetch` as they come.
 */
export class PlayedApi {
  readonly produceCalls: ProduceCalled[] = [];
  readonly fetchCalls: FetchCalled[] = [];
  onProduce: (call: ProduceCalled) => void = () => {};
  onFetch: (call: FetchCalled) => void = () => {};
  /** What admin calls do. */
  readonly admin: Partial<ClusterApi> = {};
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get api(): ClusterApi {
    const unplayed = () => Promise.reject(new Error("the test does not play this call"));
    const data: Pick<ClusterApi, "produce" | "fetch"> = {
      produce: (request, signal) => {
        for (const { batch } of request.entries) retain(batch);
        return this.#call(this.produceCalls, (call) => this.onProduce(call), request, signal);
      },
      fetch: (request, signal) => this.#call(this.fetchCalls, (call) => this.onFetch(call), request, signal),
    };
    return new Proxy({ ...this.admin, ...data } as ClusterApi, {
      get: (api, name) => Reflect.get(api, name) ?? Reflect.get(this.admin, name) ?? unplayed,
    });
  }

  #call<Request, Result>(
    calls: Call<Request, Result>[],
    play: (call: Call<Request, Result>) => void,
    request: Request,
    signal: AbortSignal,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      const call = { request, signal, atMs: this.#nowMs(), resolve, reject };
      calls.push(call);
      play(call);
    });
  }
}

export function stored(baseOffset: number): ProduceResult {
  return { kind: "stored", baseOffset: baseOffset as Offset, appendTimeMs: undefined, logStart: 0 as Offset };
}

export function batches(highWatermark: number, ...chunks: readonly Uint8Array[]): FetchResult {
  const byteLength = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  return { kind: "batches", highWatermark: highWatermark as Offset, logStart: 0 as Offset, chunks, byteLength };
}

export const topicBytes: Uint8Array = new Uint8Array(16).fill(3);
export const topicId: TopicId = uuidToText(topicBytes) as TopicId;

/** A stream of the calling side that records what it is told, and takes messages only while it reads. */
export class RecordedStream implements StreamEvents {
  readonly messages: Uint8Array[] = [];
  status: StreamStatus | undefined;
  hasRoom = true;
  readonly stream: OutgoingStream;
  onMessage: (message: Uint8Array) => void = () => {};

  constructor(connection: MessageConnection, method: string, authorization?: string) {
    this.stream = connection.open(method, this, authorization);
  }

  write(message: Uint8Array): void {
    if (!this.stream.write(message)) this.hasRoom = false;
  }

  message(bytes: Uint8Array): void {
    this.messages.push(bytes);
    this.onMessage(bytes);
  }

  room(): void {
    this.hasRoom = true;
  }

  ended(): void {}

  closed(status: StreamStatus): void {
    this.status = status;
  }
}

export interface Stage {
  readonly world: World;
  readonly api: PlayedApi;
  readonly listener: GrpcListener;
  readonly health: Health;
  readonly server: SimNode;
  readonly client: SimNode;
  /** A connection of its own each time. */
  connect(): MessageConnection;
}

export interface StageOptions {
  readonly groups?: GroupApi;
  readonly gatekeeper?: (services: GrpcServices, server: SimNode) => Gatekeeper<GrpcServices>;
  readonly limits?: Partial<GrpcLimits>;
  readonly faults?: WorldFaults;
  readonly seed?: number;
}

/** Runs a scenario with a listener and its clients. An unhandled rejection fails it. */
export async function onStage(play: (stage: Stage) => Promise<void>, options: StageOptions = {}): Promise<void> {
  using world = createWorld({
    seed: options.seed ?? 1,
    turn,
    compression: noCompression,
    faults: options.faults ?? { ...noFaults, network: { ...healthyNetwork, streamWindowBytes: 262_144 } },
    unhandledRejections: (hear) => {
      process.on("unhandledRejection", hear);
      return () => process.off("unhandledRejection", hear);
    },
  });
  const server = world.node("server");
  const client = world.node("client");
  const api = new PlayedApi(() => world.nowMs);
  const health = new Health();
  health.set(true);
  const { network, clock, logger, metrics } = server.boot();
  const limits = options.limits ?? {};
  const listening = serveGrpc({
    network,
    gatekeeper: (options.gatekeeper ?? openGatekeeper)({ api: api.api, groups: options.groups }, server),
    address: "server:9092",
    limits,
    health,
    clock,
    logger,
    metrics,
  });
  const listener = await world.run(listening);
  client.boot();
  const connect = () => client.ports.network.connect(listener.address, { messageBytesMax });
  await play({ world, api, listener, health, server, client, connect });
}
