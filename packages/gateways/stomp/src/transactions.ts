// Buffers the frames of a connection's open transactions.

import { holderOf } from "@varve/gateway";
import type { Client } from "./client.ts";
import type { Frame } from "./codec.ts";
import { invalidFrame, overLimit, quoted } from "./errors.ts";
import { required } from "./headers.ts";
import { stompTransactionBytesMax, stompTransactionsMax } from "./limits.ts";

interface Transaction {
  /** The transaction's SEND, ACK and NACK frames. */
  readonly frames: Frame[];
  bytes: number;
}

const frameObjectBytes = 256;
const headerObjectBytes = 64;

export class Transactions {
  readonly #client: Client;
  readonly #open = new Map<string, Transaction>();
  #bytes = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Handles a BEGIN frame.
   * @throws {StompError | ClusterError}
   */
  begin(frame: Frame): void {
    const id = required(frame, "transaction");
    if (this.#open.has(id)) throw invalidFrame(`the transaction ${quoted(id)} is open already`);
    if (this.#open.size >= stompTransactionsMax)
      throw overLimit(`a connection has at most ${stompTransactionsMax} open transactions`);
    this.#open.set(id, { frames: [], bytes: this.#take(frame) });
  }

  /**
   * Adds a frame to the transaction that it names.
   * @throws {StompError | ClusterError}
   */
  add(frame: Frame): void {
    const transaction = this.#find(frame);
    transaction.bytes += this.#take(frame);
    // A view would keep the whole read in memory.
    transaction.frames.push({ ...frame, body: new Uint8Array(frame.body) });
  }

  /** Ends the transaction, and frees its memory once `use` has ended. @throws {StompError} */
  async end(frame: Frame, use?: (frames: readonly Frame[]) => Promise<void>): Promise<void> {
    const { frames, bytes } = this.#find(frame);
    this.#open.delete(required(frame, "transaction"));
    try {
      await use?.(frames);
    } finally {
      this.#release(bytes);
    }
  }

  close(): void {
    for (const { bytes } of this.#open.values()) this.#release(bytes);
    this.#open.clear();
  }

  #find(frame: Frame): Transaction {
    const id = required(frame, "transaction");
    const transaction = this.#open.get(id);
    if (transaction === undefined) throw invalidFrame(`the transaction ${quoted(id)} is not open`);
    return transaction;
  }

  #take({ headers, body }: Frame): number {
    let bytes = frameObjectBytes + body.length;
    for (const [name, value] of headers) bytes += headerObjectBytes + name.length + value.length;
    if (this.#bytes + bytes > stompTransactionBytesMax)
      throw overLimit(`the open transactions of a connection hold at most ${stompTransactionBytesMax} bytes`);
    const { node, caller } = this.#client;
    node.transactionMemory.take(holderOf(caller.session.principal), bytes);
    this.#bytes += bytes;
    return bytes;
  }

  #release(bytes: number): void {
    const { node, caller } = this.#client;
    node.transactionMemory.release(holderOf(caller.session.principal), bytes);
    this.#bytes -= bytes;
  }
}
