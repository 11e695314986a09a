// Calls the object store with deadlines, retries and metrics, and translates its errors.

import { ClusterError, type Compression } from "@varve/model";
import { crc32c } from "@varve/record";
import {
  Backoff,
  bodyOf,
  type Clock,
  type ListedObject,
  type ObjectBody,
  type ObjectPage,
  type ObjectStore,
  ObjectStoreError,
  type OutgoingMessage,
  type Ports,
  type PutReceipt,
  partsOf,
  release,
  retain,
  retry,
  sleep,
} from "@varve/runtime";
import { RemoteObjectError, StoreThrottledError } from "../contract.ts";
import { corruptObject, envelopeBytesMax } from "./envelope.ts";
import { type CheckedRange, PutDigest } from "./put-digest.ts";
import type { Block } from "./sidecar.ts";
import { type Operation, StoreRequests } from "./store-requests.ts";

export type ArchivePorts = Pick<Ports, "clock" | "entropy" | "compression" | "metrics"> & {
  readonly objectStore: ObjectStore;
};

/** Makes calls wait for a store that is throttling, responds with server errors or cannot be reached. */
export interface Patience {
  /** For how long a call is repeated. A pause that the store asks for within this time is waited out in full. */
  readonly outageMs: number;
  /** Called before each wait of each call, with the error that causes it. */
  readonly onWait: (error: ClusterError, waitMs: number) => void;
}

export interface StoreClientOptions {
  /** By default, a call outlasts a minute of throttling, and fails after four attempts at any other failure. */
  readonly patience?: Patience | undefined;
  /**
   * The longest that a call waits for a throttling store, for a caller that reports failures and retries by itself.
   * A call fails at once if the store has asked for a pause that ends later.
   */
  readonly waitMsMax?: number | undefined;
  /** For clients of one store that must share its pauses and metrics. */
  readonly requests?: StoreRequests | undefined;
}

/**
 * The timeout of the first attempt at an object store request. Each retry doubles it, so that a slow link still
 * gets through.
 */
const firstDeadlineMs = 5_000;
const attemptsMax = 4;
/**
 * For how long a request is repeated while the store throttles it. Such attempts do not count against
 * `attemptsMax`, since S3 takes tens of seconds to scale.
 */
const throttledMsMax = 60_000;
/** An upload fails once the store has taken no chunk, or sent no response, for this long. */
const uploadStallMs = 30_000;
/**
 * The most times that an object is read while its checksum fails. Corruption in transit is unlikely to repeat,
 * unlike corruption at rest.
 */
const verificationsMax = 8;

/** The error for an upload that the store acknowledged, but whose bytes it does not have. */
class UnverifiedPutError extends ClusterError {}

/**
 * Calls the object store with deadlines, retries and checksums. Calls throw `RemoteObjectError`,
 * KAFKA_STORAGE_ERROR such as `StoreThrottledError`, or the signal's reason.
 */
export class StoreClient {
  readonly compression: Compression;
  readonly url: string;
  readonly #store: ObjectStore;
  readonly #clock: Clock;
  readonly #backoff: Backoff;
  readonly #outageBackoff: Backoff;
  readonly #patience: Patience | undefined;
  readonly #waitMsMax: number | undefined;
  readonly #requests: StoreRequests;

  constructor(ports: ArchivePorts, options: StoreClientOptions = {}) {
    const { objectStore, clock, entropy, compression } = ports;
    this.compression = compression;
    this.url = objectStore.url;
    this.#store = objectStore;
    this.#clock = clock;
    this.#backoff = new Backoff(entropy, 50, 1_000);
    this.#outageBackoff = new Backoff(entropy, 250, 5_000);
    this.#patience = options.patience;
    this.#waitMsMax = options.waitMsMax;
    this.#requests = options.requests ?? new StoreRequests(ports, objectStore.url);
  }

  /**
   * Streams an object to the store, and verifies it. It makes one attempt, since the body cannot be read again. An
   * error from reading the body passes through.
   * @param checksumOf returns the CRC-32C of each chunk in turn, for a caller that computes it anyway.
   */
  async putStream(
    key: string,
    { length, chunks }: ObjectBody,
    signal: AbortSignal,
    checksumOf?: (chunk: Uint8Array) => number,
  ): Promise<void> {
    const translate = (error: unknown) => this.#translate(error);
    const checkPause = async () => this.#requests.throwIfPaused(key);
    if (this.#requests.pauseLeftMs > 0) await this.outlastOutage(() => checkPause().catch(translate), signal);
    const digest = new PutDigest(this.compression);
    const receipt = await this.#requests
      .send("put", key, uploadStallMs, signal, (deadline, extend) => {
        async function* watched(): AsyncGenerator<Uint8Array> {
          for await (const chunk of chunks) {
            deadline.throwIfAborted();
            extend();
            digest.add(chunk, checksumOf?.(chunk));
            yield chunk;
          }
        }
        return this.#store.put(key, { length, chunks: watched(), onProgress: extend }, deadline);
      })
      .catch(translate);
    this.#requests.bytes.add(length, { operation: "put" });
    await this.#verifyPut(key, digest, receipt, signal);
  }

  /**
   * Writes and verifies an object that is in memory, whole or in parts.
   * @param checksums the CRC-32C of each part, for a caller that computes them anyway.
   */
  async put(key: string, bytes: OutgoingMessage, signal: AbortSignal, checksums?: readonly number[]): Promise<void> {
    const body = bodyOf(bytes);
    const digest = new PutDigest(this.compression);
    for (const [at, part] of partsOf(bytes).entries()) digest.add(part, checksums?.[at]);
    for (let attempt = 1; ; attempt++) {
      const receipt = await this.#retry("put", key, signal, (deadline) => this.#store.put(key, body, deadline));
      this.#requests.bytes.add(body.length, { operation: "put" });
      try {
        return await this.#verifyPut(key, digest, receipt, signal);
      } catch (error) {
        if (!(error instanceof UnverifiedPutError) || attempt === attemptsMax) throw error;
      }
    }
  }

  /**
   * Reads and decodes a whole object.
   * @param decode throws `RemoteObjectError` if the bytes are corrupt.
   */
  getWhole<Value>(key: string, decode: (bytes: Uint8Array) => Value, signal: AbortSignal): Promise<Value> {
    return this.#get(key, 0, envelopeBytesMax, decode, signal);
  }

  /** Reads and verifies a range of an object. The result may be pooled memory, as may those of `getBlocks`. */
  getBlock(key: string, { position, bytes: length, checksum }: CheckedRange, signal: AbortSignal): Promise<Uint8Array> {
    const verify = (bytes: Uint8Array) => {
      if (bytes.length !== length) throw corruptObject(key, `it ends before byte ${position + length}`);
      if (crc32c(bytes, 0, length, this.compression) === checksum) return bytes;
      throw corruptObject(key, `the checksum of bytes ${position} to ${position + length} does not match`);
    };
    return this.#get(key, position, length, verify, signal);
  }

  /**
   * Reads adjacent blocks of a remote segment with one request. A block that arrives corrupt is requested again.
   * The caller releases each block.
   */
  getBlocks(key: string, blocks: readonly Block[], signal: AbortSignal): Promise<Uint8Array>[] {
    const [first, second] = blocks;
    if (first === undefined || second === undefined) return blocks.map((block) => this.getBlock(key, block, signal));
    const length = blocks.reduce((sum, { bytes }) => sum + bytes, 0);
    const split = (run: Uint8Array) => {
      const intact = blocks.map(({ position, bytes, checksum }) => {
        const part = run.subarray(position - first.position).subarray(0, bytes);
        if (part.length !== bytes || crc32c(part, 0, bytes, this.compression) !== checksum) return undefined;
        retain(part);
        return part;
      });
      release(run);
      return intact;
    };
    const parts = this.#get(key, first.position, length, split, signal);
    return blocks.map(async (block, at) => (await parts)[at] ?? this.getBlock(key, block, signal));
  }

  async *list(prefix: string, signal: AbortSignal): AsyncGenerator<ListedObject> {
    let page: ObjectPage | undefined;
    do {
      const next = page?.next;
      page = await this.#retry("list", prefix, signal, (deadline) => this.#store.list(prefix, next, deadline));
      yield* page.objects;
    } while (page.next !== undefined);
  }

  listDirectories(prefix: string, signal: AbortSignal): Promise<readonly string[]> {
    return this.#retry("list", prefix, signal, (deadline) => this.#store.listDirectories(prefix, deadline));
  }

  /**
   * Repeats work while the store throttles it, or with `patience` during any transient failure. Every call but
   * `putStream` does this by itself.
   */
  async outlastOutage<Value>(work: () => Promise<Value>, signal: AbortSignal): Promise<Value> {
    const clock = this.#clock;
    const untilMs = clock.monotonicMs() + (this.#waitMsMax ?? this.#patience?.outageMs ?? throttledMsMax);
    for (let failures = 1; ; failures++) {
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof ClusterError && this.#waitsFor(error.cause))) throw error;
        const { pauseLeftMs } = this.#requests;
        const leftMs = untilMs - clock.monotonicMs();
        const allowedMs = this.#waitMsMax === undefined ? Number.POSITIVE_INFINITY : leftMs;
        if (leftMs <= 0 || pauseLeftMs > allowedMs) throw error;
        signal.throwIfAborted();
        let waitMs = Math.max(pauseLeftMs, Math.min(this.#outageBackoff.delayMs(failures), allowedMs));
        do {
          this.#patience?.onWait(error, waitMs);
          await sleep(clock, waitMs, signal);
          // The response to another call may have extended the pause, which must not cost this one its last attempt.
          waitMs = this.#requests.pauseLeftMs;
        } while (waitMs > 0 && this.#waitMsMax === undefined);
      }
    }
  }

  delete(key: string, signal: AbortSignal): Promise<void> {
    return this.#retry("delete", key, signal, (deadline) => this.#store.delete(key, deadline));
  }

  /** Whether `outlastOutage` repeats a call after this error of the store. */
  #waitsFor(error: unknown): boolean {
    if (!(error instanceof ObjectStoreError)) return false;
    return this.#patience === undefined ? error.throttleMs !== undefined : error.isTransient;
  }

  /**
   * Verifies an uploaded object by reading it back. If the store has confirmed its checksum, reading the last
   * bytes is enough to prove that the store has kept it.
   */
  async #verifyPut(key: string, digest: PutDigest, { isConfirmed }: PutReceipt, signal: AbortSignal): Promise<void> {
    try {
      for (const range of isConfirmed ? digest.tail : digest.ranges) release(await this.getBlock(key, range, signal));
    } catch (error) {
      if (!(error instanceof RemoteObjectError)) throw error;
      const problem = `${this.url} acknowledged an upload that it did not store intact: ${error.message}`;
      throw new UnverifiedPutError("KAFKA_STORAGE_ERROR", problem);
    }
  }

  async #get<Value>(
    key: string,
    position: number,
    length: number,
    verify: (bytes: Uint8Array) => Value,
    signal: AbortSignal,
  ): Promise<Value> {
    let previousChecksum: number | undefined;
    for (let attempt = 1; ; attempt++) {
      const bytes = await this.#retry("get", key, signal, (deadline) =>
        this.#store.get(key, position, length, deadline),
      );
      this.#requests.bytes.add(bytes.length, { operation: "get" });
      try {
        return verify(bytes);
      } catch (error) {
        // The same wrong bytes twice, after a first retry, are what the store holds.
        const checksum = crc32c(bytes, 0, bytes.length, this.compression);
        if ((attempt > 2 && checksum === previousChecksum) || attempt === verificationsMax) throw error;
        previousChecksum = checksum;
      }
    }
  }

  async #retry<Value>(
    operation: Operation,
    key: string,
    signal: AbortSignal,
    call: (deadline: AbortSignal) => Promise<Value>,
  ): Promise<Value> {
    let failures = 0;
    const attempt = () =>
      this.#requests.send(operation, key, firstDeadlineMs * 2 ** Math.min(failures, attemptsMax - 1), signal, call);
    const shouldRetry = (error: unknown) =>
      (isOutage(error) && ++failures < attemptsMax && !this.#waitsFor(error)) || this.#translate(error);
    const policy = { clock: this.#clock, signal, backoff: this.#backoff, shouldRetry };
    return this.outlastOutage(() => retry(attempt, policy), signal);
  }

  #translate(error: unknown): never {
    if (!(error instanceof ObjectStoreError)) throw error;
    if (error.kind === "not-found") throw new RemoteObjectError(error.message);
    if (isThrottled(error)) throw new StoreThrottledError(error, this.#requests.pauseLeftMs);
    throw new ClusterError("KAFKA_STORAGE_ERROR", error.message, { cause: error });
  }
}

function isThrottled(error: unknown): boolean {
  return error instanceof ObjectStoreError && error.throttleMs !== undefined;
}

function isOutage(error: unknown): boolean {
  return error instanceof ObjectStoreError && error.kind === "unavailable" && !isThrottled(error);
}
