// A connection's unhandled input: passes it to the handler when a frame may be complete, checks the
// size of an incomplete one, and accounts for its memory.

import { invariant } from "@varve/model";
import { unauthenticatedBytesMax } from "@varve/security";
import type { ConnectionLogin } from "./connection-login.ts";
import type { Connection, ConnectionHandler } from "./contract.ts";
import { FrameError } from "./frame-error.ts";
import type { FrameOwner } from "./frame-memory.ts";
import { InputBuffer } from "./input-buffer.ts";
import { unpooledFrameBytesMax } from "./limits.ts";
import type { ConnectionOwner, ConnectionServices } from "./services.ts";

type InputServices = Pick<ConnectionServices<unknown>, "frameMemory" | "inputMemory">;
type InputOwner = ConnectionOwner & FrameOwner & Pick<Connection, "isHeld" | "isClosed">;

export class ConnectionInput {
  /** The largest frame that the client may send after a login. */
  frameBytesMax: number = unauthenticatedBytesMax;
  /** The least size of the incomplete frame, if the handler has reported one. */
  expectedBytes = 0;
  /** Whether the handler's `receive` might take more of the waiting input than it did last time. */
  isNew = false;
  isWaitingForMemory = false;
  readonly #services: InputServices;
  readonly #owner: InputOwner;
  readonly #login: ConnectionLogin;
  readonly #buffer = new InputBuffer();
  #reservedBytes = 0;

  constructor(services: InputServices, owner: InputOwner, login: ConnectionLogin) {
    this.#services = services;
    this.#owner = owner;
    this.#login = login;
  }

  get length(): number {
    return this.#buffer.length;
  }

  get hasFrames(): boolean {
    return this.isNew && this.length >= Math.max(1, this.expectedBytes);
  }

  /** Takes ownership of `chunk`, or copies it if it lies in `sharedReadBuffer`. */
  append(chunk: Uint8Array): void {
    this.#buffer.append(chunk, this.isWaitingForMemory ? 0 : this.#reservedBytes);
    this.isNew = true;
  }

  /**
   * Passes the waiting input to the handler.
   * @returns how many bytes it took.
   * @throws {FrameError} if the incomplete frame is too large; as the handler.
   */
  passTo(handler: ConnectionHandler | undefined): number {
    const { bytes } = this.#buffer;
    this.isNew = false;
    this.expectedBytes = 0;
    const handled = handler?.receive(bytes) ?? 0;
    if (this.#owner.isClosed) return 0;
    invariant(handled >= 0 && handled <= bytes.length, "a handler took more bytes than it was given");
    this.#buffer.consume(handled);
    if (handled > 0) this.#releaseMemory();
    // After a hold the rest may be whole frames, and a pending login may still raise the limit.
    if (this.#owner.isHeld || this.isNew || handled === bytes.length) this.expectedBytes = 0;
    else this.#prepareForFrame(Math.max(this.expectedBytes, this.length + 1));
    return handled;
  }

  /**
   * Reports the memory of this connection's waiting input to the node's limit. After a login, input that waits for
   * the node is not counted: backpressure must not close a client.
   */
  countMemory(): void {
    const isPooled = this.#reservedBytes > 0 && !this.isWaitingForMemory;
    const isBacklog = (this.#owner.isHeld || this.hasFrames) && this.#login.hasAuthenticated;
    if (this.length === 0 || isPooled || isBacklog) this.#services.inputMemory.release(this.#owner);
    else this.#services.inputMemory.keep(this.#owner, this.#buffer.compact());
  }

  clear(): void {
    this.#buffer.clear();
    this.#releaseMemory();
  }

  #prepareForFrame(bytesMin: number): void {
    const { isAuthenticated } = this.#login;
    const bytesMax = isAuthenticated ? this.frameBytesMax : Math.min(this.frameBytesMax, unauthenticatedBytesMax);
    if (bytesMin > bytesMax) {
      const limit = `the limit of ${bytesMax} bytes${isAuthenticated ? "" : " before a login"}`;
      throw new FrameError(`a frame of at least ${bytesMin} bytes exceeds ${limit}`, "too-large");
    }
    if (bytesMin <= Math.max(unpooledFrameBytesMax, this.#reservedBytes)) return;
    this.#reservedBytes = Math.min(bytesMax, Math.max(bytesMin, 2 * this.#reservedBytes));
    this.isWaitingForMemory = !this.#services.frameMemory.reserve(this.#owner, this.#reservedBytes);
  }

  #releaseMemory(): void {
    this.#services.inputMemory.release(this.#owner);
    if (this.#reservedBytes === 0) return;
    this.#reservedBytes = 0;
    this.isWaitingForMemory = false;
    this.#services.frameMemory.release(this.#owner);
  }
}
