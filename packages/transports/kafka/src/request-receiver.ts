// Assembles one connection's bytes into requests, and reserves pool memory for them as they arrive.

import type { MemoryShare } from "@varve/runtime";
import type { ConnectionHost } from "./connection-host.ts";
import { unpooledRequestBytesMax } from "./limits.ts";
import type { ConnectionLogin } from "./login.ts";
import { requestSizeProblem } from "./request-size.ts";
import { Upload } from "./upload.ts";
import { FrameBuffer } from "./wire/frame-buffer.ts";

type ReceiverHost = Pick<ConnectionHost<unknown>, "services" | "pool" | "beginOverdraft" | "endOverdraft">;

export interface ReceiverOwner {
  /** Closes the connection, because the client has sent an invalid request size. */
  fail(cause: string): void;
  /** Whether a new request may reserve pool memory now. */
  mayTakeMemory(): boolean;
  /** Asks for `nextFrame` to be called again shortly, because the pool is full. */
  retryLater(): void;
}

export class RequestReceiver {
  readonly #host: ReceiverHost;
  readonly #login: ConnectionLogin;
  readonly #owner: ReceiverOwner;
  readonly #memory: MemoryShare;
  readonly #input = new FrameBuffer();
  #receiving: Upload | undefined;
  #overdrawn: Upload | undefined;

  constructor(host: ReceiverHost, login: ConnectionLogin, owner: ReceiverOwner) {
    this.#host = host;
    this.#login = login;
    this.#owner = owner;
    this.#memory = host.pool.join();
  }

  /** The request that is still arriving. */
  get receiving(): Upload | undefined {
    return this.#receiving;
  }

  /** The request that this connection is receiving beyond the memory pool's limit, if any. */
  get overdrawn(): Upload | undefined {
    return this.#overdrawn;
  }

  /** Whether received bytes are waiting to be read. */
  get hasBacklog(): boolean {
    return this.#input.hasBacklog;
  }

  /** The memory that the received bytes hold, including the whole of a frame that is being assembled. */
  get bufferedBytes(): number {
    return this.#input.heldBytes;
  }

  /** Whether the connection holds less than its fair share of the memory pool for requests. */
  get isWithinWindow(): boolean {
    return this.#memory.heldBytes < this.#memory.windowBytes;
  }

  push(chunk: Uint8Array): void {
    this.#receiving?.received(chunk.length, this.#nowMs);
    this.#input.push(chunk);
  }

  /** The buffer into which the socket should read next, if any. See `TcpEvents.nextBuffer`. */
  nextBuffer(): Uint8Array | undefined {
    return this.#input.nextBuffer();
  }

  /**
   * The next request, once it is complete. The caller then calls `takeUpload`, and releases both.
   * @param hasRequestsInFlight if so, even a small request needs pool memory.
   */
  nextFrame(hasRequestsInFlight: boolean): Uint8Array | undefined {
    const size = this.#input.size();
    if (size === undefined) return undefined;
    const upload = this.#receiving ?? this.#beginUpload(size, hasRequestsInFlight);
    if (upload === undefined) return undefined;
    if (!this.#reserve(upload)) {
      upload.restartDeadlines(this.#nowMs);
      this.#owner.retryLater();
      return undefined;
    }
    this.#receiving = upload;
    return this.#input.frame(upload.capacityBytes);
  }

  /** Hands over the memory of the frame that `nextFrame` just returned. */
  takeUpload(): Upload {
    const upload = this.#receiving!;
    this.#receiving = undefined;
    return upload;
  }

  /** Returns a request's memory to the pool. */
  release(upload: Upload): void {
    this.#memory.give(upload.pooledBytes);
    if (upload !== this.#overdrawn) return;
    this.#overdrawn = undefined;
    this.#host.endOverdraft();
  }

  /** Tells the memory pool that the connection is idle. See `MemoryShare.rest`. */
  rest(): void {
    this.#memory.rest();
  }

  /** Frees the received bytes and the incomplete request. Nothing can be read afterwards. */
  discard(): void {
    this.#input.discard();
    if (this.#receiving !== undefined) this.release(this.#receiving);
    this.#receiving = undefined;
  }

  get #nowMs(): number {
    return this.#host.services.clock.monotonicMs();
  }

  #beginUpload(size: number, hasRequestsInFlight: boolean): Upload | undefined {
    const problem = requestSizeProblem(size, this.#login);
    if (problem !== undefined) return void this.#owner.fail(problem);
    const isFree = !this.#login.isAuthenticated || (size <= unpooledRequestBytesMax && !hasRequestsInFlight);
    if (!isFree && !this.#owner.mayTakeMemory()) return undefined;
    const upload = new Upload(size, this.#nowMs);
    if (isFree) upload.capacityBytes = size;
    return upload;
  }

  /** Reserves memory for the bytes that have arrived. @returns false if the pool has none. */
  #reserve(upload: Upload): boolean {
    if (upload.capacityBytes === upload.sizeBytes) return true;
    const { arrivedBytes } = this.#input;
    if (arrivedBytes <= upload.capacityBytes) return true;
    const { pool } = this.#host;
    const growthTo = (capacity: number) => Math.min(capacity, pool.limits.poolBytesMax) - upload.pooledBytes;
    let capacityBytes = upload.capacityFor(arrivedBytes, pool);
    if (!this.#memory.take(growthTo(capacityBytes))) {
      if (upload.pooledBytes === 0 || !this.#host.beginOverdraft()) return false;
      this.#overdrawn = upload;
      capacityBytes = upload.sizeBytes;
      this.#memory.overdraw(growthTo(capacityBytes));
    }
    upload.pooledBytes += growthTo(capacityBytes);
    upload.capacityBytes = capacityBytes;
    return true;
  }
}
