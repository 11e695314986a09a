// Stores the produce messages of one WebSocket. Those for one topic are written and acknowledged in order.

import { Buffer } from "node:buffer";
import { parseJsonRecords, submitRecords } from "@varve/gateway";
import type { ProduceMessage } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import type { AppContext } from "../context.ts";
import { receiptsJson, recordOverheadBytes, warningMember } from "../routes/produce.ts";

/**
 * The progress of a WebSocket's latest produce message for one topic, which the next must follow. Neither promise
 * rejects.
 */
interface Turn {
  /** Resolves once the message was submitted or rejected. */
  readonly submitted: Promise<unknown>;
  readonly finished: Promise<void>;
}

export class SocketProducer {
  readonly #context: AppContext;
  readonly #caller: Caller;
  /** The latest produce message of each topic that has a write in progress. */
  readonly #turns = new Map<string, Turn>();

  constructor(context: AppContext, caller: Caller) {
    this.#context = context;
    this.#caller = caller;
  }

  /**
   * Writes the records of a produce message.
   * @returns the JSON of the receipts, followed by any `warning` member of the ack, once all records are durable.
   * @throws {ClusterError} as the REST route does.
   */
  async produce({ topic, records: source }: ProduceMessage): Promise<string> {
    const { gateway, memory } = this.#context;
    using reservation = memory.reserve(this.#caller.holder);
    reservation.grow(2 * source.length);
    const warnings = new Set<string>();
    const previous = this.#turns.get(topic);
    const earlier = previous?.submitted ?? Promise.resolve();
    const submitting = earlier.then(async () => {
      const onWarning = (warning: string) => warnings.add(warning);
      const records = await parseJsonRecords(Buffer.from(source), gateway.ports.clock, { onWarning });
      reservation.grow(records.length * recordOverheadBytes);
      return submitRecords(gateway, this.#caller, topic, records);
    });
    const finished = Promise.withResolvers<void>();
    const turn = { submitted: submitting.catch(() => {}), finished: finished.promise };
    this.#turns.set(topic, turn);
    try {
      await previous?.finished;
      return receiptsJson(await (await submitting).deliveries) + warningMember(warnings);
    } finally {
      if (this.#turns.get(topic) === turn) this.#turns.delete(topic);
      finished.resolve();
    }
  }
}
