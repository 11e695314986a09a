// The target of a control link (AMQP 1.0, 4.2 and 4.3): declares and discharges transactions.

import { Decoder, isKind } from "../codec/decoder.ts";
import { codes } from "../codec/descriptors.ts";
import { composite, type Field, symbols } from "../codec/encoder.ts";
import { Fields } from "../codec/fields.ts";
import { accepted } from "../codec/frames.ts";
import { AmqpError, amqpErrorOf, decodeError } from "../errors.ts";
import { readSections } from "../mapping/sections.ts";
import type { Peer } from "../peer.ts";
import type { Transaction, Transactions } from "../transactions.ts";
import { isServerNamed, requireQueue } from "./nodes.ts";
import type { Report, Target } from "./target.ts";

const capabilities = ["amqp:local-transactions", "amqp:multi-txns-per-ssn", "amqp:multi-ssns-per-txn"];

export class Coordinator implements Target {
  readonly #peer: Peer;
  readonly #transactions: Transactions;
  /** The open transactions that this link has declared. They roll back when the link ends. */
  readonly #declared = new Set<Transaction>();

  constructor(peer: Peer) {
    this.#peer = peer;
    this.#transactions = peer.transactions;
  }

  async open(): Promise<Field> {
    return composite(codes.coordinator, [symbols(capabilities)]);
  }

  receive(payload: Uint8Array, _: Transaction | undefined, report: Report): void {
    const request = requestOf(payload);
    if (request.code === codes.declare) {
      if (request.any(0) !== null) throw new AmqpError("amqp:not-implemented", "XA transactions are not supported");
      const transaction = this.#transactions.declare();
      this.#declared.add(transaction);
      return report(composite(codes.declared, [transaction.id]));
    }
    const [transaction, isRollback] = [this.#transactions.get(request.binary(0)), request.flag(1)];
    if (!this.#declared.delete(transaction))
      throw new AmqpError("amqp:transaction:unknown-id", "the transaction was declared on another link");
    this.#transactions.remove(transaction);
    const reportEnd = (ending: Promise<void>) =>
      void ending.then(
        () => report(accepted),
        (error) => report(amqpErrorOf(error)),
      );
    if (isRollback) return reportEnd(transaction.rollBack());
    // A queue may have been deleted since its link was attached. Only a reply may go nowhere.
    const queues = [...transaction.queues()].filter((queue) => !isServerNamed(queue));
    if (queues.length === 0) return reportEnd(transaction.commit());
    this.#peer.exclusive(async () => {
      try {
        for (const queue of queues) await requireQueue(this.#peer.host, queue, this.#peer.createsQueues);
      } catch (error) {
        transaction.fail(amqpErrorOf(error));
      }
      reportEnd(transaction.commit());
    });
  }

  async close(): Promise<void> {
    for (const transaction of this.#declared) this.#transactions.remove(transaction);
    await Promise.all(Array.from(this.#declared, (transaction) => transaction.rollBack("abandon")));
  }
}

function requestOf(payload: Uint8Array): Fields {
  const { bodyKind, bodyStart, bodyEnd } = readSections(payload);
  const decoder = new Decoder(payload, bodyStart, bodyEnd);
  const value = bodyKind === "encoded" && decoder.descriptor() === codes.amqpValue ? decoder.value() : null;
  if (!isKind(value, "described") || (value.code !== codes.declare && value.code !== codes.discharge))
    throw decodeError("a message to the coordinator must be a declare or a discharge");
  return new Fields(value.code, value.value);
}
