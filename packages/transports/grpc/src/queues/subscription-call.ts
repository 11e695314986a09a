// The client's end of a Subscribe stream, on which a worker acquires and acknowledges jobs.

import type {
  AcknowledgeRequest,
  AcquiredJobs,
  AcquireRequest,
  HoldRequest,
  JobSubscription,
  Outcome,
  SubscriptionEnded,
} from "@varve/api";
import { ClusterError } from "@varve/model";
import { queueMethods } from "@varve/proto";
import type { MessageConnection, OutgoingMessage, OutgoingStream, StreamEvents, StreamStatus } from "@varve/runtime";
import { onePerItem } from "../admin/values.ts";
import { withinRequestLimits } from "../operations/values/acknowledgements.ts";
import { fromStatus, toClusterError } from "../wire/status.ts";
import {
  decodeSubscriptionResponse,
  encodeAcknowledge,
  encodeCredit,
  encodeHold,
  interruptRequest,
} from "./subscription-codec.ts";

interface Pending {
  readonly items: readonly unknown[];
  readonly resolve: (outcomes: never) => void;
  readonly reject: (error: unknown) => void;
}

const limitFields: ReadonlySet<string> = new Set(["maxRecords", "maxBytes", "maxWaitMs"]);

export class SubscriptionCall implements JobSubscription, StreamEvents {
  readonly #address: string;
  readonly #stream: OutgoingStream;
  readonly #pending = new Map<number, Pending>();
  /** Why the subscription has ended. */
  #error: ClusterError | undefined;
  #ended: SubscriptionEnded | undefined;
  /** The acquire parameters (terms) that the server currently has for this stream. */
  #terms: AcquireRequest | undefined;
  #lastCorrelation = 0;
  /** Why the stream was cancelled here. */
  #cause: ClusterError | undefined;

  constructor(connection: MessageConnection, ended: SubscriptionEnded) {
    this.#address = connection.address;
    this.#ended = ended;
    this.#stream = connection.open(queueMethods.Subscribe.path, this);
  }

  acquire(request: AcquireRequest): Promise<readonly Outcome<AcquiredJobs>[]> {
    const terms = this.#terms !== undefined && hasSameTerms(this.#terms, request) ? undefined : request;
    this.#terms = request;
    return this.#send(request.partitions, encodeCredit(this.#nextCorrelation(), terms, request));
  }

  interrupt(): void {
    if (this.#error === undefined) this.#stream.write(interruptRequest);
  }

  acknowledge(request: AcknowledgeRequest): Promise<readonly Outcome<void>[]> {
    const parts = [...withinRequestLimits(request.acknowledgements)];
    return parts.length === 1 ? this.#acknowledge(request) : this.#acknowledgeInTurn(request, parts);
  }

  hold(request: HoldRequest): Promise<readonly Outcome<void>[]> {
    const { groupId, memberId, from, ifOwner, partitions } = request;
    this.#terms = { groupId, memberId, from, ifOwner, partitions, maxRecords: 0, maxBytes: 0, maxWaitMs: 0 };
    return this.#send(partitions, encodeHold(this.#nextCorrelation(), this.#terms, request));
  }

  close(): void {
    this.#ended = undefined;
    this.#end(new ClusterError("NETWORK_EXCEPTION", `${this.#address}: the subscription is closed`));
    this.#stream.cancel();
  }

  message(bytes: Uint8Array): void {
    try {
      const { correlation, outcomes } = decodeSubscriptionResponse(bytes);
      const pending = this.#pending.get(correlation);
      if (pending === undefined) return;
      const isWhole = outcomes.length === 1 && outcomes[0]!.kind === "failed";
      pending.resolve((isWhole ? pending.items.map(() => outcomes[0]) : onePerItem(pending.items, outcomes)) as never);
      this.#pending.delete(correlation);
    } catch (error) {
      const { message } = toClusterError(error);
      this.#cause ??= new ClusterError("NETWORK_EXCEPTION", `${this.#address}: invalid response: ${message}`);
      this.#stream.cancel();
    }
  }

  /**
   * Ignores the event that the transport is writable again. The owner bounds the requests in flight, so writes
   * need no backpressure.
   */
  room(): void {}

  ended(): void {}

  closed(status: StreamStatus): void {
    this.#end(this.#cause ?? fromStatus(status, this.#address));
  }

  #acknowledge(request: AcknowledgeRequest): Promise<readonly Outcome<void>[]> {
    const isOfTerms = this.#terms?.groupId === request.groupId && this.#terms.memberId === request.memberId;
    const sent = isOfTerms ? ({ acknowledgements: request.acknowledgements } as AcknowledgeRequest) : request;
    return this.#send(request.acknowledgements, encodeAcknowledge(this.#nextCorrelation(), sent));
  }

  async #acknowledgeInTurn(
    request: AcknowledgeRequest,
    parts: readonly AcknowledgeRequest["acknowledgements"][],
  ): Promise<readonly Outcome<void>[]> {
    const outcomes = [];
    for (const acknowledgements of parts) outcomes.push(await this.#acknowledge({ ...request, acknowledgements }));
    return outcomes.flat();
  }

  #nextCorrelation(): number {
    this.#lastCorrelation = (this.#lastCorrelation + 1) & 0x3fff_ffff;
    return this.#lastCorrelation;
  }

  #send<Result>(items: readonly unknown[], message: OutgoingMessage): Promise<Result> {
    if (this.#error !== undefined) return Promise.reject(this.#error);
    this.#stream.write(message);
    return new Promise((resolve, reject) => {
      this.#pending.set(this.#lastCorrelation, { items, resolve, reject });
    });
  }

  #end(error: ClusterError): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
    this.#ended?.(error);
  }
}

/** Whether two acquire requests have the same parameters. Lists are compared by identity. */
function hasSameTerms(one: AcquireRequest, other: AcquireRequest): boolean {
  const covers = (some: AcquireRequest, rest: AcquireRequest) => {
    for (const field in some)
      if (some[field as keyof AcquireRequest] !== rest[field as keyof AcquireRequest] && !limitFields.has(field))
        return false;
    return true;
  };
  return covers(one, other) && covers(other, one);
}
