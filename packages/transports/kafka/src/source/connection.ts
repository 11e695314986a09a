// One connection to a broker of the source. It carries one request at a time, since a broker would
// answer a second one only after a long poll before it.

import { ClusterError } from "@varve/model";
import { release, type TcpEvents, type TcpSocket } from "@varve/runtime";
import { FrameBuffer } from "../wire/frame-buffer.ts";
import { decodeResponse, encodeRequest } from "../wire/frames.ts";
import { ProtocolError } from "../wire/protocol-error.ts";
import type { ApiSchema, Decoded, Draft } from "../wire/schema.ts";

const clientId = "varve-mirror";
/** The most elements in a source's response, enough for the metadata of 140,000 partitions with three replicas. */
const elementsMax = 1_000_000;
const responseBytesMax = 67_108_864;
/** The first two bytes of a TLS alert. */
const tlsAlertStart = 0x1503;

export type Reply<Api extends ApiSchema> = Decoded<Api["response"]>;

export interface CallOptions<Api extends ApiSchema> {
  readonly signal: AbortSignal;
  /** The largest response that is accepted. */
  readonly bytesMax?: number;
  /** Retains the record batches that outlive the call. They are views of the response's frame. */
  readonly retain?: (response: Reply<Api>) => void;
}

interface Pending {
  readonly bytesMax: number;
  resolve(frame: Uint8Array): void;
  reject(error: unknown): void;
}

export class SourceConnection implements TcpEvents {
  readonly address: string;
  /** The highest version that both sides have, by API key. */
  readonly versions: Map<number, number> = new Map();
  /**
   * The likely cause to name in the error, should the broker close the connection or send garbage before its next
   * response.
   */
  hint: string | undefined;
  readonly #input = new FrameBuffer();
  #socket: TcpSocket | undefined;
  #pending: Pending | undefined;
  #correlationId = 0;
  #isClosed = false;

  constructor(address: string) {
    this.address = address;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  attach(socket: TcpSocket): void {
    this.#socket = socket;
  }

  /**
   * Sends one request, and awaits its response.
   * @throws {ClusterError} or the signal's reason. The connection must then be closed.
   */
  async call<Api extends ApiSchema>(
    api: Api,
    request: Draft<Api["request"]>,
    { signal, bytesMax = responseBytesMax, retain }: CallOptions<Api>,
  ): Promise<Reply<Api>> {
    const version = this.versions.get(api.key);
    if (version === undefined)
      throw new ClusterError("UNSUPPORTED_VERSION", `the source at ${this.address} does not support ${api.name}`);
    const correlationId = ++this.#correlationId | 0;
    const frame = await this.#exchange(
      encodeRequest(api, { version, correlationId, clientId }, request),
      bytesMax,
      signal,
    );
    try {
      const decoded = decodeResponse(api, version, frame, elementsMax);
      if (decoded.correlationId !== correlationId) throw new ProtocolError("it belongs to another request");
      this.hint = undefined;
      retain?.(decoded.response);
      return decoded.response;
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      throw this.#error(`sent an invalid ${api.name} response: ${error.message}`);
    } finally {
      release(frame);
    }
  }

  close(reason: unknown = this.#error("closed the connection")): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#socket?.destroy();
    this.#input.discard();
    this.#pending?.reject(reason);
  }

  closed(): void {
    this.close();
  }

  nextBuffer(): Uint8Array | undefined {
    return this.#input.nextBuffer();
  }

  data(chunk: Uint8Array): void {
    const pending = this.#pending;
    if (pending === undefined) return this.close();
    this.#input.push(chunk);
    const size = this.#input.size();
    if (size === undefined) return;
    if (size >> 16 === tlsAlertStart) return this.close(this.#error("uses TLS on this port", "turn TLS on"));
    if (size < 4 || size > pending.bytesMax) return this.close(this.#error(`announced a response of ${size} bytes`));
    const frame = this.#input.frame();
    if (frame === undefined) return;
    this.#pending = undefined;
    pending.resolve(frame);
    if (this.#input.hasBacklog) this.close();
  }

  async #exchange(request: readonly Uint8Array[], bytesMax: number, signal: AbortSignal): Promise<Uint8Array> {
    signal.throwIfAborted();
    if (this.#isClosed) throw this.#error("closed the connection");
    const abort = () => this.close(signal.reason);
    signal.addEventListener("abort", abort);
    try {
      return await new Promise((resolve, reject) => {
        this.#pending = { bytesMax, resolve, reject };
        this.#socket?.write(request, () => {});
      });
    } finally {
      signal.removeEventListener("abort", abort);
    }
  }

  #error(problem: string, hint = this.hint): ClusterError {
    return new ClusterError("NETWORK_EXCEPTION", `the source at ${this.address} ${problem}${hint ? `; ${hint}` : ""}`);
  }
}
