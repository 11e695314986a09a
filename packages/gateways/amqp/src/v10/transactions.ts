// Local transactions (AMQP 1.0, part 4). Messages and outcomes wait in memory until the commit.

import type { AcknowledgeType } from "@varve/gateway";
import type { Delivery, HeaderValue, Message, Sender } from "@varve/gateway-exchanges";
import { readUint32 } from "@varve/model";
import { transactionBytesMax } from "../limits.ts";
import { writeUint32 } from "./codec/encoder.ts";
import { AmqpError, amqpErrorOf, hasKind } from "./errors.ts";
import { transactionsMax } from "./limits.ts";

/** A caller's share of the node's memory for incomplete messages and open transactions. */
export interface BufferMemory {
  /**
   * Reserves this many bytes of the caller's share.
   * @throws {PoolError}
   */
  take(bytes: number): void;
  release(bytes: number): void;
}

/** A receiver's outcome for one delivery, which takes effect when the transaction commits. */
export interface Retirement {
  readonly delivery: Delivery;
  readonly ackType: AcknowledgeType;
  /**
   * Tells the client that the delivery is settled, and with which outcome. Undefined if the client has settled it
   * itself.
   */
  readonly confirm: ((applied: AcknowledgeType) => void) | undefined;
}

const messageOverheadBytes = 512;
const valueBytes = 96;
const retirementBytes = 128;

export class Transaction {
  readonly id: Uint8Array = new Uint8Array(4);
  readonly #sender: Sender;
  readonly #memory: BufferMemory;
  #messages: Message[] = [];
  readonly #retirements: Retirement[] = [];
  #bytes = 0;
  #failure: AmqpError | undefined;

  constructor(number: number, sender: Sender, memory: BufferMemory) {
    writeUint32(this.id, 0, number);
    this.#sender = sender;
    this.#memory = memory;
  }

  /**
   * Adds a published message to the transaction.
   * @param payloadBytes the memory that the message's views keep.
   * @throws if the message does not fit.
   */
  post(message: Message, payloadBytes: number): void {
    if (this.#failure !== undefined) throw this.#failure;
    const originalBytes = message.original?.bytes.length ?? 0;
    const values = countValues({ kind: "table", entries: message.headers });
    this.#take(payloadBytes + 2 * originalBytes + messageOverheadBytes + values * valueBytes);
    this.#messages.push(message);
  }

  retire(retirement: Retirement): void {
    try {
      this.#take(retirementBytes);
      this.#retirements.push(retirement);
    } catch (error) {
      this.fail(amqpErrorOf(error));
      void apply([retirement], "release");
    }
  }

  /** The queues that the transaction's messages name directly. */
  queues(): Set<string> {
    return new Set(this.#messages.filter(({ exchange }) => exchange === "").map(({ routingKey }) => routingKey));
  }

  /** Records that a part of the transaction was rejected, so that it can only roll back. */
  fail(error: AmqpError): void {
    this.#failure ??= error;
    this.#messages = [];
  }

  /**
   * Commits the transaction, and resolves once its messages and acks are durable.
   * @throws {AmqpError}
   */
  async commit(): Promise<void> {
    try {
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#messages.length > 0) await this.#sender.commit(this.#messages);
    } catch (error) {
      await this.rollBack();
      const { message } = amqpErrorOf(error);
      if (hasKind(error, "unavailable"))
        throw new AmqpError("amqp:internal-error", `the transaction's messages may not be stored: ${message}`);
      throw new AmqpError("amqp:transaction:rollback", `the transaction was rolled back: ${message}`);
    }
    const failure = await apply(this.#retirements);
    this.#memory.release(this.#bytes);
    if (failure === undefined) return;
    const description = "the transaction's messages are stored, but those that it received may be delivered again";
    throw new AmqpError("amqp:internal-error", `${description}: ${failure.message}`);
  }

  /** Rolls the transaction back. The messages received in it are delivered again, and count as having failed once. */
  async rollBack(end: "release" | "abandon" = "release"): Promise<void> {
    this.#messages = [];
    this.#memory.release(this.#bytes);
    await apply(this.#retirements, end);
  }

  #take(bytes: number): void {
    if (this.#bytes + bytes > transactionBytesMax)
      throw new AmqpError("amqp:resource-limit-exceeded", `a transaction holds at most ${transactionBytesMax} bytes`);
    this.#memory.take(bytes);
    this.#bytes += bytes;
  }
}

/** Counts the values nested in a header, to estimate their memory. One byte of a frame can stand for many values. */
function countValues(value: HeaderValue): number {
  if (typeof value !== "object" || value === null || !("kind" in value) || value.kind === "timestamp") return 1;
  const items = value.kind === "list" ? value.items : value.entries.map(([, item]) => item);
  return items.reduce((count: number, item) => count + countValues(item), 1);
}

/**
 * Applies a transaction's outcomes.
 * @returns the first failure, once every ack is durable or has failed.
 */
function apply(retirements: readonly Retirement[], override?: "release" | "abandon"): Promise<Error | undefined> {
  return new Promise((resolve) => {
    let left = retirements.length;
    let firstFailure: Error | undefined;
    if (left === 0) resolve(undefined);
    for (const { delivery, ackType, confirm } of retirements) {
      delivery.settle(override ?? ackType, (failure) => {
        firstFailure ??= failure;
        confirm?.(failure === undefined && override === undefined ? ackType : "release");
        if (--left === 0) resolve(firstFailure);
      });
    }
  });
}

/** The open transactions of one connection. Any of its sessions may work in them. */
export class Transactions {
  readonly #open = new Map<number, Transaction>();
  readonly #sender: Sender;
  readonly #memory: BufferMemory;
  #nextNumber: number;

  /**
   * Creates a connection's transaction table.
   * @param firstNumber the first id, which must be random so that an id from before a reconnect is unknown.
   */
  constructor(sender: Sender, memory: BufferMemory, firstNumber: number) {
    this.#sender = sender;
    this.#memory = memory;
    this.#nextNumber = firstNumber;
  }

  /**
   * Starts a transaction with a new id.
   * @throws {AmqpError}
   */
  declare(): Transaction {
    if (this.#open.size >= transactionsMax)
      throw new AmqpError("amqp:resource-limit-exceeded", `a connection has at most ${transactionsMax} transactions`);
    const number = this.#nextNumber;
    this.#nextNumber = (number + 1) >>> 0;
    const transaction = new Transaction(number, this.#sender, this.#memory);
    this.#open.set(number, transaction);
    return transaction;
  }

  find(id: Uint8Array | undefined): Transaction | undefined {
    return id?.length === 4 ? this.#open.get(readUint32(id, 0)) : undefined;
  }

  /**
   * Returns the open transaction with this id.
   * @throws {AmqpError} if there is none.
   */
  get(id: Uint8Array | undefined): Transaction {
    const transaction = this.find(id);
    if (transaction === undefined) throw new AmqpError("amqp:transaction:unknown-id", "no such transaction is open");
    return transaction;
  }

  remove(transaction: Transaction): void {
    this.#open.delete(readUint32(transaction.id, 0));
  }
}
