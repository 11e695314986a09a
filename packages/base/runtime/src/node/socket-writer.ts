// The output of a TCP or TLS socket. It retains leased chunks until the kernel has taken them, and
// sends views of mapped files from the page cache.

import { writeSync } from "node:fs";
import type { Socket } from "node:net";
import { release, releaseAll, retainAll } from "../leases.ts";
import { isMapped } from "../mappings.ts";
import { byteLengthOf, copyParts } from "../outgoing-message.ts";
import { slabs } from "../slab-pool.ts";
import { type FileMapping, mappingOf } from "./file-mapping.ts";
import { descriptorOf } from "./unsupported/socket-handle.ts";

/**
 * The size of the ordinary write by which a sender waits for a full socket to become writable. Node has no event
 * for that.
 */
const waitingWriteBytes = 4096;
/**
 * The smallest piece into which a large TLS write is split. Node encrypts a whole write before it sends any of it.
 * In pieces, the peer decrypts meanwhile, and the bytes stay in the processor's cache.
 */
const pieceBytesMin = 262_144;
const pieceBytesMax = 4_194_304;
const pieceMsMax = 2;
/**
 * The buffer in which the chunks of a `tryWrite` are joined, which also limits their size. All sockets share it,
 * since that write is synchronous.
 */
const joined = new Uint8Array(32_768);

export class SocketWriter {
  readonly #raw: Socket;
  readonly #isPlaintext: boolean;
  /** Settles when the last write that bypasses Node's queue has ended, and the writes behind it are in that queue. */
  #lastQueued: Promise<void> | undefined;
  #isEnding = false;
  #pieceBytes = pieceBytesMin;

  constructor(raw: Socket, isPlaintext: boolean) {
    this.#raw = raw;
    this.#isPlaintext = isPlaintext;
  }

  get isOpen(): boolean {
    return this.#raw.writable && !this.#isEnding;
  }

  /**
   * Sends the chunks, and calls `done` once the kernel has taken them or the socket has closed. Reference-counted
   * chunks are retained until then.
   */
  write(chunks: readonly Uint8Array[], done: () => void): void {
    if (!this.isOpen || chunks.length === 0) return queueMicrotask(done);
    retainAll(chunks);
    const finish = (): void => {
      releaseAll(chunks);
      done();
    };
    const isOrdinary = !this.#needsPieces(chunks);
    if (isOrdinary && this.#lastQueued === undefined) return this.#writeThroughNode(chunks, finish);
    const start = async () => {
      if (!isOrdinary) await this.#send(chunks);
      // Ordinary writes do not wait for each other, so that Node joins them.
      const goesThroughNode = isOrdinary && this.#raw.writable;
      if (this.#lastQueued === queued) this.#lastQueued = undefined;
      if (goesThroughNode) this.#writeThroughNode(chunks, finish);
      else finish();
    };
    const queued: Promise<void> = this.#lastQueued?.then(start) ?? start();
    this.#lastQueued = queued;
  }

  /**
   * Sends a few small chunks if that needs no waiting, and returns how many bytes the kernel took. It skips Node's
   * stream, with its request object and its callback in the next tick.
   */
  tryWrite(chunks: readonly Uint8Array[]): number {
    const length = byteLengthOf(chunks);
    if (!this.#isPlaintext || length > joined.length || chunks.some(isMapped)) return 0;
    const isIdle = this.#lastQueued === undefined && this.#raw.writableLength === 0;
    const descriptor = isIdle && !this.#isEnding ? this.#descriptor : undefined;
    if (descriptor === undefined) return 0;
    try {
      return writeSync(descriptor, chunks.length === 1 ? chunks[0]! : copyParts(chunks, joined), 0, length);
    } catch {
      // `write` waits if the socket is full, and closes it if it has failed.
      return 0;
    }
  }

  /**
   * Closes the socket after pending writes. With `waitsForPeer`, it only sends its FIN, and waits for the peer to
   * close.
   */
  end(waitsForPeer: boolean): void {
    this.#isEnding = true;
    const end = () => void (waitsForPeer ? this.#raw.end() : this.#raw.destroySoon());
    if (this.#lastQueued === undefined) end();
    else void this.#lastQueued.then(end);
  }

  /** Whether the chunks must bypass Node's own write, because they map a file or are a large TLS write. */
  #needsPieces(chunks: readonly Uint8Array[]): boolean {
    return chunks.some(isMapped) || (!this.#isPlaintext && byteLengthOf(chunks) > pieceBytesMin);
  }

  async #send(chunks: readonly Uint8Array[]): Promise<void> {
    if (!this.#isPlaintext) return this.#sendInPieces(chunks);
    let first = 0;
    for (let index = 0; index < chunks.length; index++) {
      let rest = chunks[index]!;
      const mapping = mappingOf(rest);
      if (mapping === undefined || rest.length === 0) continue;
      const flushing = this.#flush(this.#sendPrefix(mapping, chunks.slice(first, index)));
      if (flushing !== undefined) await flushing;
      first = index + 1;
      while (rest.length > 0) {
        const descriptor = this.#descriptor;
        const result = descriptor === undefined ? undefined : mapping.sendTo(descriptor, rest);
        if (result === "failed") return void this.#raw.destroy();
        if (result === rest.length) break;
        if (result === "evicted") {
          await mapping.detach();
          continue;
        }
        const written = typeof result === "number" ? rest.subarray(result, result + waitingWriteBytes) : rest;
        await this.#sendInPieces([written]);
        rest = rest.subarray(written.byteOffset + written.length - rest.byteOffset);
      }
    }
    await this.#flush(chunks.slice(first));
  }

  /** Writes one piece at a time, and copies mapped ranges from the page cache. */
  async #sendInPieces(chunks: readonly Uint8Array[]): Promise<void> {
    let leftBytes = byteLengthOf(chunks);
    let piece: Uint8Array | undefined;
    let filled = 0;
    for (const chunk of chunks) {
      const mapping = mappingOf(chunk);
      for (let at = 0; at < chunk.length && this.#raw.writable;) {
        piece ??= slabs.take(Math.min(leftBytes, this.#pieceBytes));
        const part = chunk.subarray(at, at + piece.length - filled);
        const result = mapping?.copyTo(piece.subarray(filled), part) ?? "detached";
        if (result === "failed") this.#raw.destroy();
        if (result === "evicted") await mapping!.detach();
        if (result === "failed" || result === "evicted") continue;
        const isInPlace = result === "detached" && part.length === piece.length;
        if (result === "detached" && !isInPlace) piece.set(part, filled);
        at += part.length;
        filled += part.length;
        if (filled < piece.length) continue;
        await this.#sendPiece(isInPlace ? part : piece);
        release(piece);
        [leftBytes, piece, filled] = [leftBytes - filled, undefined, 0];
      }
    }
    if (piece !== undefined) release(piece);
  }

  /**
   * Sends one piece of a large write, and adapts the size of the next. A piece takes at least a turn of the event
   * loop, so slow turns call for larger ones.
   */
  async #sendPiece(piece: Uint8Array): Promise<void> {
    const flushing = this.#flush([piece]);
    const startMs = performance.now();
    await flushing;
    const wanted = this.#pieceBytes * (performance.now() - startMs > pieceMsMax ? 2 : 0.5);
    this.#pieceBytes = Math.min(Math.max(wanted, pieceBytesMin), pieceBytesMax);
  }

  /**
   * Tries to send the header before a mapped range directly, which saves a packet and a pass through Node's
   * stream.
   * @returns what remains to be written.
   */
  #sendPrefix(mapping: FileMapping, prefix: readonly Uint8Array[]): readonly Uint8Array[] {
    const descriptor = this.#descriptor;
    if (prefix.length !== 1 || descriptor === undefined || this.#raw.writableLength > 0) return prefix;
    const header = prefix[0]!;
    const sent = mapping.sendPrefix(descriptor, header);
    return sent === header.length ? [] : [header.subarray(sent)];
  }

  get #descriptor(): number | undefined {
    return this.#raw.writable ? descriptorOf(this.#raw) : undefined;
  }

  /** Resolves when the kernel has taken these chunks and all earlier ones, or the socket has closed. */
  #flush(chunks: readonly Uint8Array[]): Promise<void> | undefined {
    if (!this.#raw.writable || (chunks.length === 0 && this.#raw.writableLength === 0)) return undefined;
    return new Promise((resolve) => this.#writeThroughNode(chunks.length > 0 ? chunks : [new Uint8Array(0)], resolve));
  }

  #writeThroughNode(chunks: readonly Uint8Array[], done: () => void): void {
    const raw = this.#raw;
    const last = chunks.length - 1;
    raw.cork();
    for (let index = 0; index < last; index++) raw.write(chunks[index]!);
    raw.write(chunks[last]!, () => done());
    raw.uncork();
  }
}
