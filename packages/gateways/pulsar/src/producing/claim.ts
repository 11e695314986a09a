// A claim is one producer's request for access to a partition, until the producer closes. It may have to wait
// before it can send.

import type { Client, Disconnect, Endpoint } from "../client.ts";
import type { PulsarError } from "../errors.ts";
import type { LedPartition } from "../led-partition.ts";
import type { AccessMode } from "../wire/commands.ts";
import type { Producer } from "./producer.ts";

export interface ClaimRequest {
  readonly client: Client;
  readonly partition: LedPartition;
  readonly name: string;
  readonly isNamedByUser: boolean;
  /**
   * Whether the application has named the producer. Unlike `isNamedByUser`, it is false if a client leaves out
   * both that field and the name.
   */
  readonly hasGivenName: boolean;
  readonly maySkip: boolean;
  readonly epoch: number;
  readonly disconnect: Disconnect;
  readonly mode: AccessMode;
  /** The epoch of an exclusive producer that reconnects. */
  readonly topicEpoch: number | undefined;
  /** Called when a producer that has waited for exclusive access gets the partition. */
  readonly promoted: (claim: ProducerClaim) => void;
}

export class ProducerClaim implements Endpoint {
  readonly request: ClaimRequest;
  /** Resolves once the producer has given up its access to the partition, and its last write has ended. */
  readonly ended: Promise<void>;
  topicEpoch: number | undefined;
  /** The object that writes this producer's messages. Set once the producer has been given access to the partition. */
  producer: Producer | undefined;
  /**
   * The client's PRODUCER request while it waits for exclusive access: from the response that says to wait until
   * the final one.
   */
  waitingRequest: { fail(error: PulsarError): void } | undefined;
  /** Whether a producer with ExclusiveWithFencing has displaced this one. */
  isFenced = false;
  hasSent = false;
  isClosed = false;
  readonly #end = Promise.withResolvers<void>();
  readonly #closing: () => void;

  constructor(request: ClaimRequest, closing: () => void) {
    this.request = request;
    this.topicEpoch = request.topicEpoch;
    this.ended = this.#end.promise;
    this.#closing = closing;
  }

  close(): Promise<void> {
    if (this.isClosed) return this.ended;
    this.isClosed = true;
    this.#end.resolve(this.producer?.close());
    this.#closing();
    return this.ended;
  }

  /** Closes the producer at once, even if its connection is still opening it. */
  evict(cause: string): void {
    this.request.disconnect(cause);
    void this.close();
  }
}
