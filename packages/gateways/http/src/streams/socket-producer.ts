// Stores the produce messages of one WebSocket, in order per topic. Messages that arrive during a
// write go out together in the next one.

import { Buffer } from "node:buffer";
import { type Delivery, type GatewayRecord, parseJsonRecords, produceRecords, RecordError } from "@varve/gateway";
import type { ProduceMessage } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import type { AppContext } from "../context.ts";
import type { Reservation } from "../memory-budget.ts";
import { receiptsJson, recordOverheadBytes, warningMember } from "../routes/produce.ts";

interface Pending extends PromiseWithResolvers<readonly Delivery[]> {
  readonly source: string;
  readonly reservation: Reservation;
  readonly warnings: Set<string>;
  records: readonly GatewayRecord[];
}

export class SocketProducer {
  readonly #context: AppContext;
  readonly #caller: Caller;
  /** By topic, for those with a write in progress. */
  readonly #queues = new Map<string, Pending[]>();

  constructor(context: AppContext, caller: Caller) {
    this.#context = context;
    this.#caller = caller;
  }

  /**
   * @returns the JSON of the receipts, followed by any `warning` member of the ack, once all records are durable.
   * @throws {ClusterError} as the REST route does.
   */
  async produce({ topic, records: source }: ProduceMessage): Promise<string> {
    using reservation = this.#context.memory.reserve(this.#caller.holder);
    reservation.grow(2 * source.length);
    const pending = {
      ...Promise.withResolvers<readonly Delivery[]>(),
      source,
      reservation,
      warnings: new Set<string>(),
      records: [],
    };
    const queue = this.#queues.get(topic);
    if (queue === undefined) void this.#drain(topic, [pending]);
    else queue.push(pending);
    return receiptsJson(await pending.promise) + warningMember(pending.warnings);
  }

  async #drain(topic: string, queue: Pending[]): Promise<void> {
    this.#queues.set(topic, queue);
    while (queue.length > 0) await this.#write(topic, await this.#parse(queue.splice(0)));
    this.#queues.delete(topic);
  }

  /** @returns the valid messages. */
  async #parse(messages: readonly Pending[]): Promise<Pending[]> {
    const valid: Pending[] = [];
    for (const message of messages) {
      try {
        const onWarning = (warning: string) => message.warnings.add(warning);
        message.records = await parseJsonRecords(Buffer.from(message.source), this.#context.gateway.ports.clock, {
          onWarning,
        });
        message.reservation.grow(message.records.length * recordOverheadBytes);
        valid.push(message);
      } catch (error) {
        message.reject(error);
      }
    }
    return valid;
  }

  async #write(topic: string, messages: readonly Pending[]): Promise<void> {
    if (messages.length === 0) return;
    try {
      const records = messages.flatMap((message) => message.records);
      const deliveries = await produceRecords(this.#context.gateway, this.#caller, topic, records);
      let start = 0;
      for (const { records: own, resolve } of messages) {
        resolve(deliveries.slice(start, start + own.length));
        start += own.length;
      }
    } catch (error) {
      // Nothing was sent. Halving finds the message with the bad record, which must not fail the others.
      if (error instanceof RecordError && messages.length > 1) {
        await this.#write(topic, messages.slice(0, messages.length >> 1));
        await this.#write(topic, messages.slice(messages.length >> 1));
      } else for (const { reject } of messages) reject(error);
    }
  }
}
