// Writes a sender's copies in order, a few megabytes at a time. The copies of one message share its body, but
// each takes its own share of the node's memory once it is written, which a large fan-out would exceed.

import type { Destination, DirectRecord, PublishChannel, Published } from "@varve/gateway";

/**
 * The bytes in flight from which the remaining records of a message that goes to many queues must wait. It exceeds
 * `publishWindowBytes`, so the connection is paused meanwhile.
 */
const inFlightBytesMax = 8_388_608;

interface Write {
  readonly destination: Destination;
  readonly record: DirectRecord;
}

export class PacedChannel {
  readonly #channel: PublishChannel;
  readonly #published: Published;
  #backlog: { readonly writes: Write[]; next: number; readonly written: PromiseWithResolvers<void> } | undefined;

  /**
   * Wraps a channel to limit its bytes in flight.
   * @param published called for each record, in the order of the writes.
   */
  constructor(channel: PublishChannel, published: Published) {
    this.#channel = channel;
    this.#published = (failure, position) => {
      this.#continue();
      published(failure, position);
    };
  }

  /**
   * Resolves once the waiting records are passed to the channel; undefined if none wait. Await it before routing
   * another message.
   */
  whenWritten(): Promise<void> | undefined {
    return this.#backlog?.written.promise;
  }

  /** Writes a record to a topic, or queues it while too many bytes are in flight. */
  write(destination: Destination, record: DirectRecord): void {
    if (this.#backlog === undefined && this.#channel.bytes < inFlightBytesMax)
      return this.#channel.write(destination, record, this.#published);
    this.#backlog ??= { writes: [], next: 0, written: Promise.withResolvers() };
    this.#backlog.writes.push({ destination, record });
  }

  #continue(): void {
    const backlog = this.#backlog;
    if (backlog === undefined) return;
    while (backlog.next < backlog.writes.length) {
      if (this.#channel.bytes >= inFlightBytesMax) return;
      const { destination, record } = backlog.writes[backlog.next++]!;
      this.#channel.write(destination, record, this.#published);
    }
    this.#backlog = undefined;
    backlog.written.resolve();
  }
}
