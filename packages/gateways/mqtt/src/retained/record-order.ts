// Gives the records of one topic name the order of its retained copies, so that live subscribers end with
// the retained value. A record waits for those of earlier copies, on this node and on the others.
// Every wait is for a lower version or an earlier message of the same write, so there is no cycle.

import { partitionOfKey } from "@varve/client";
import type { Gateway } from "@varve/gateway";
import { ClusterError, failureOf, type Subject } from "@varve/model";
import { anySignal } from "@varve/runtime";

/** The node-to-node service that orders the records of retained messages. Format: docs/formats/mqtt-sessions.md. */
const orderService = "mqtt.retained-order";
/** How long a retained message's record waits for other nodes, so that one that hangs does not stop the rest. */
const otherNodesMsMax = 2_000;
const versionBytes = 8;
const noBytes = new Uint8Array(0);
const timedOut = new ClusterError("REQUEST_TIMED_OUT", "another node has not written its retained messages");

/**
 * A retained message's place in line for being appended to the log. Messages are appended in the order in which
 * they were stored as retained messages.
 */
export interface RecordTurn {
  /** Resolves when the message's record may be written. */
  readonly ready: Promise<unknown>;
  /** Reports that the message's record was handed to the node's publisher, which keeps its order from then on. */
  queued(): void;
  /** Reports that the record is stored, has failed or will not be written. */
  end(): void;
}

/**
 * One batch of retained messages that is being stored, and whose records must then be appended to the log in the
 * same order. Call `turnOf` for its messages in order, synchronously with `end`.
 */
export interface OrderedWrite {
  /**
   * Reports that storing the batch of retained messages has ended.
   * @param version the write's version, or undefined if it has failed.
   */
  end(version: number | undefined): void;
  /**
   * Returns a message's place in line for writing its record.
   * @param usesPublisher false for a record that has a producer of its own.
   */
  turnOf(topic: Subject, usesPublisher: boolean): RecordTurn;
}

interface Pending {
  readonly version: number;
  /** Resolves once the node's publisher has the record. Undefined if the record has a producer of its own. */
  readonly queued: Promise<void> | undefined;
  /** Resolves once this record and all earlier ones of its topic name are stored or have failed. */
  readonly ended: Promise<unknown>;
  previous: Pending | undefined;
}

export class RecordOrder {
  readonly #gateway: Pick<Gateway, "ports" | "links" | "nodeId">;
  /** The latest pending record for each topic name, by the name's hash. A collision only adds a wait. */
  readonly #latest = new Map<number, Pending>();
  /**
   * This node's write of retained messages that is in flight. It may have committed before another node's, without
   * this node knowing yet.
   */
  #writing: { readonly hashes: ReadonlySet<number>; readonly ended: Promise<void> } | undefined;

  constructor(gateway: Pick<Gateway, "ports" | "links" | "nodeId">, closed: AbortSignal) {
    this.#gateway = gateway;
    const service = gateway.links.serve(orderService, (_from, request) => this.#respond(request));
    closed.addEventListener("abort", () => service[Symbol.dispose]());
  }

  /**
   * Registers a write of retained messages, before it is sent to the cluster's key-value store. Only one may be in
   * flight.
   */
  begin(topics: Iterable<Subject>): OrderedWrite {
    const hashes = new Set(Array.from(topics, hashOf));
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    this.#writing = { hashes, ended };
    let version = 0;
    let others: Promise<unknown> | undefined;
    return {
      end: (written) => {
        this.#writing = undefined;
        resolve();
        if (written === undefined) return;
        version = written;
        others = this.#askOthers(version, hashes);
      },
      turnOf: (topic, usesPublisher) => this.#add(hashOf(topic), version, usesPublisher, others!),
    };
  }

  #add(hash: number, version: number, usesPublisher: boolean, others: Promise<unknown>): RecordTurn {
    const previous = this.#latest.get(hash);
    const [queued, own] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const ended = previous === undefined ? own.promise : previous.ended.then(() => own.promise);
    const pending: Pending = { version, queued: usesPublisher ? queued.promise : undefined, ended, previous };
    this.#latest.set(hash, pending);
    void ended.then(() => {
      queued.resolve();
      pending.previous = undefined;
      if (this.#latest.get(hash) === pending) this.#latest.delete(hash);
    });
    const local = (usesPublisher ? previous?.queued : undefined) ?? previous?.ended;
    return { ready: local?.then(() => others) ?? others, queued: queued.resolve, end: own.resolve };
  }

  async #askOthers(version: number, hashes: ReadonlySet<number>): Promise<void> {
    const { links, nodeId, ports } = this.#gateway;
    const nodes = links.liveNodes().filter((node) => node !== nodeId);
    if (nodes.length === 0) return;
    const view = new DataView(new ArrayBuffer(versionBytes + 4 * hashes.size));
    view.setBigUint64(0, BigInt(version));
    for (const [at, hash] of [...hashes].entries()) view.setUint32(versionBytes + 4 * at, hash);
    const request = new Uint8Array(view.buffer);
    const deadline = new AbortController();
    const timer = ports.clock.setTimer(otherNodesMsMax, () => deadline.abort(timedOut));
    // A new signal for each, since Node 20 warns of more than 10 listeners.
    const calls = nodes.map((node) => links.call(node, orderService, request, anySignal([deadline.signal])));
    await Promise.all(calls.map((call) => call.catch(failureOf)));
    timer.cancel();
  }

  async #respond(request: Uint8Array): Promise<Uint8Array> {
    const view = new DataView(request.buffer, request.byteOffset, request.length);
    const version = Number(view.getBigUint64(0));
    const hashes: number[] = [];
    for (let at = versionBytes; at < request.length; at += 4) hashes.push(view.getUint32(at));
    const writing = this.#writing;
    if (writing !== undefined && hashes.some((hash) => writing.hashes.has(hash))) await writing.ended;
    const earlier: Promise<unknown>[] = [];
    for (const hash of hashes) {
      let pending = this.#latest.get(hash);
      while (pending !== undefined && pending.version > version) pending = pending.previous;
      if (pending !== undefined) earlier.push(pending.ended);
    }
    await Promise.all(earlier);
    return noBytes;
  }
}

function hashOf(topic: Subject): number {
  return partitionOfKey(topic, 2 ** 31);
}
