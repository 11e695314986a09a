// A simulated object store, shared by all nodes of a world. A request travels to the store, takes
// effect there even if its sender has crashed or given up, and its response travels back.

import {
  checkedChunks,
  checkObjectKey,
  checkObjectPrefix,
  lease,
  type ObjectBody,
  type ObjectPage,
  type ObjectStore,
  ObjectStoreError,
  type PutReceipt,
  untilAborted,
} from "@varve/runtime";
import { type Incarnation, never } from "./incarnation.ts";
import type { Random } from "./random.ts";
import { quiet, type Scheduler } from "./scheduler.ts";
import { hashBytes } from "./trace.ts";

/** The faults and latencies of the simulated object store. Rates are probabilities per request. */
export interface ObjectStoreFaults {
  /** The shortest round trip of a request. */
  readonly latencyMs: number;
  /** The mean of a random, exponential delay that is added to `latencyMs`. */
  readonly jitterMs: number;
  /** The probability that a request fails without effect. */
  readonly errorRate: number;
  /** The probability that a request takes effect, but reports a failure. */
  readonly lostResponseRate: number;
  /** The probability that a request never gets a response. Half of these requests take effect. */
  readonly stallRate: number;
  /** The probability that a put or delete fails, but takes effect up to `lateMsMax` later. */
  readonly lateRate: number;
  readonly lateMsMax: number;
  readonly shortReadRate: number;
  /** The probability that one bit of a response is flipped. The stored object is intact. */
  readonly corruptReadRate: number;
  /** The probability that a put succeeds without effect, perhaps even with the right checksum. */
  readonly droppedPutRate: number;
  /** The probability that a put succeeds but stores a flipped bit, and so confirms no checksum. */
  readonly corruptPutRate: number;
  readonly pageObjectsMax: number;
}

export const healthyObjectStore: ObjectStoreFaults = {
  latencyMs: 2,
  jitterMs: 0,
  errorRate: 0,
  lostResponseRate: 0,
  stallRate: 0,
  lateRate: 0,
  lateMsMax: 0,
  shortReadRate: 0,
  corruptReadRate: 0,
  droppedPutRate: 0,
  corruptPutRate: 0,
  pageObjectsMax: 1_000,
};

export function drawObjectStoreFaults(random: Random): ObjectStoreFaults {
  const rate = () => random.pick([0, 0, 0.01, 0.05]);
  return {
    latencyMs: random.pick([1, 5, 30]),
    jitterMs: random.pick([0, 10, 100]),
    errorRate: rate(),
    lostResponseRate: rate(),
    stallRate: random.pick([0, 0, 0.005]),
    lateRate: rate(),
    lateMsMax: random.pick([200, 10_000]),
    shortReadRate: rate(),
    corruptReadRate: rate(),
    pageObjectsMax: random.pick([7, 1_000]),
    droppedPutRate: rate(),
    corruptPutRate: rate(),
  };
}

export interface SimObject {
  readonly bytes: Uint8Array;
  readonly modifiedMs: number;
  /** Whether the object was stored with injected corruption. */
  readonly isCorrupt?: boolean;
}

export type ObjectOperation = "put" | "get" | "list" | "delete";

/** The kind of an object store outage: requests fail at once, get no response, or are throttled. */
export type Outage = "failing" | "silent" | "throttling";

interface Request<Value> {
  readonly operation: ObjectOperation;
  readonly key: string;
  readonly signal: AbortSignal | undefined;
  /** Executes the request on the store's objects. */
  apply(): Value | ObjectStoreError;
}

type Fate = "served" | "error" | "lost-response" | "stall" | "silent" | "throttled" | "late";

const outageFates: Readonly<Record<Outage, Fate>> = { failing: "error", silent: "silent", throttling: "throttled" };

export class SimObjectStore {
  /** The stored objects by key. Tests may inspect, corrupt and remove them. */
  readonly objects: Map<string, SimObject> = new Map();
  faults: ObjectStoreFaults = healthyObjectStore;
  outage: Outage | undefined;
  /** The pause that a throttling store asks for, as with `Retry-After`. With 0 it asks for none. */
  retryAfterMs = 0;
  /** Called just before a request takes effect. */
  onRequest: ((operation: ObjectOperation, key: string, node: string) => void) | undefined;
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #wallMs: () => number;

  constructor(scheduler: Scheduler, random: Random, wallMs: () => number) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#wallMs = wallMs;
  }

  /** Returns the object store client of one simulated process. */
  port(incarnation: Incarnation): ObjectStore {
    const send = <Value>(request: Request<Value>) => this.#send(incarnation, request);
    return {
      url: "sim://bucket",
      put: async (key, body, signal) => {
        checkObjectKey(key);
        const bytes = await collect(key, body);
        this.#scheduler.trace.event(this.#scheduler.nowMs, "objects.body", incarnation.node, key, hashBytes(bytes));
        return send({ operation: "put", key, signal, apply: () => this.#write(key, bytes) });
      },
      get: async (key, position, length, signal) => {
        checkObjectKey(key);
        return send({ operation: "get", key, signal, apply: () => this.#read(key, position, length) });
      },
      list: async (prefix, page, signal) => {
        checkObjectPrefix(prefix);
        return send({ operation: "list", key: prefix, signal, apply: () => this.#page(prefix, page) });
      },
      listDirectories: async (prefix, signal) => {
        checkObjectPrefix(prefix);
        return send({ operation: "list", key: prefix, signal, apply: () => this.#directories(prefix) });
      },
      delete: async (key, signal) => {
        checkObjectKey(key);
        return send({ operation: "delete", key, signal, apply: () => void this.objects.delete(key) });
      },
    };
  }

  #send<Value>(incarnation: Incarnation, request: Request<Value>): Promise<Value> {
    if (!incarnation.alive) return never();
    const { operation, key, signal } = request;
    signal?.throwIfAborted();
    const scheduler = this.#scheduler;
    const apply = () => {
      scheduler.trace.event(scheduler.nowMs, `objects.${operation}`, incarnation.node, key);
      this.onRequest?.(operation, key, incarnation.node);
      return request.apply();
    };
    const response = new Promise<Value>((resolve, reject) => {
      this.#after(this.#oneWayMs(), () => {
        const fate = this.#drawFate(operation);
        if (fate !== "served") scheduler.trace.count(`objects.fault.${fate}`);
        if (fate === "late") this.#after(this.#random.fraction() * this.faults.lateMsMax, apply);
        if (fate === "lost-response" || (fate === "stall" && this.#random.chance(0.5))) apply();
        if (fate === "stall" || fate === "silent") return;
        const result = fate === "served" ? apply() : this.#failure(key, fate);
        const settle = () => (result instanceof ObjectStoreError ? reject(result) : resolve(result));
        scheduler.after(this.#oneWayMs(), () => incarnation.deliver(settle));
      });
    });
    return untilAborted(response, signal);
  }

  #failure(key: string, fate: Fate): ObjectStoreError {
    const throttleMs = fate === "throttled" ? this.retryAfterMs : undefined;
    return new ObjectStoreError("unavailable", key, "simulated failure", { isTransient: true, throttleMs });
  }

  /** Schedules work inside the simulated store. The work must settle no promise. */
  #after(delayMs: number, run: () => void): void {
    this.#scheduler.after(delayMs, () => {
      run();
      return quiet;
    });
  }

  #oneWayMs(): number {
    return (this.faults.latencyMs + this.#random.exponential(this.faults.jitterMs)) / 2;
  }

  #drawFate(operation: ObjectOperation): Fate {
    if (this.outage !== undefined) return outageFates[this.outage];
    const { errorRate, lostResponseRate, stallRate, lateRate } = this.faults;
    if (this.#random.chance(errorRate)) return "error";
    if (this.#random.chance(lostResponseRate)) return "lost-response";
    if (this.#random.chance(stallRate)) return "stall";
    return (operation === "put" || operation === "delete") && this.#random.chance(lateRate) ? "late" : "served";
  }

  #write(key: string, bytes: Uint8Array): PutReceipt {
    if (this.#random.chance(this.faults.droppedPutRate)) {
      this.#scheduler.trace.count("objects.fault.dropped-put");
      return { isConfirmed: this.#random.chance(0.5) };
    }
    const isCorrupt = bytes.length > 0 && this.#random.chance(this.faults.corruptPutRate);
    if (isCorrupt) {
      this.#scheduler.trace.count("objects.fault.corrupt-put");
      this.#flipBit(bytes);
    }
    this.objects.set(key, { bytes, modifiedMs: this.#wallMs(), ...(isCorrupt && { isCorrupt }) });
    return { isConfirmed: !isCorrupt };
  }

  #flipBit(bytes: Uint8Array): void {
    const at = this.#random.below(bytes.length);
    bytes[at] = (bytes[at] ?? 0) ^ (1 << this.#random.below(8));
  }

  #read(key: string, position: number, length: number): Uint8Array | ObjectStoreError {
    const stored = this.objects.get(key)?.bytes;
    if (stored === undefined) return new ObjectStoreError("not-found", key, "not found");
    const bytes = new Uint8Array(stored.subarray(position, position + length));
    // A real store reuses the memory, so any use after the last release must fail.
    lease(bytes.buffer, () => bytes.fill(0xdf));
    if (bytes.length === 0) return bytes;
    if (this.#random.chance(this.faults.shortReadRate)) {
      this.#scheduler.trace.count("objects.fault.short-read");
      return bytes.subarray(0, this.#random.below(bytes.length));
    }
    if (this.#random.chance(this.faults.corruptReadRate)) {
      this.#scheduler.trace.count("objects.fault.corrupt-read");
      this.#flipBit(bytes);
    }
    return bytes;
  }

  #directories(prefix: string): string[] {
    const below = [...this.objects.keys()].filter((key) => key.startsWith(prefix) && key.includes("/", prefix.length));
    return [...new Set(below.map((key) => key.slice(prefix.length, key.indexOf("/", prefix.length))))];
  }

  #page(prefix: string, after = ""): ObjectPage {
    const matching = [...this.objects]
      .filter(([key]) => key.startsWith(prefix) && key > after)
      .sort(([one], [other]) => (one < other ? -1 : 1));
    const objects = matching
      .slice(0, this.faults.pageObjectsMax)
      .map(([key, { bytes, modifiedMs }]) => ({ key, size: bytes.length, modifiedMs }));
    return { objects, next: matching.length > objects.length ? objects.at(-1)?.key : undefined };
  }
}

async function collect(key: string, body: ObjectBody): Promise<Uint8Array> {
  const bytes = new Uint8Array(body.length);
  let at = 0;
  for await (const chunk of checkedChunks(key, body)) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}
