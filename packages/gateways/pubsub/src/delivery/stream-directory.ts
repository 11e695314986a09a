// This node's streaming pulls. Clients ack on any node, which tells the stream's node so that it can send
// more. A notice that is lost costs only time: the stream frees the credit at the message's deadline.

import type { Gateway } from "@varve/gateway";
import type { NodeId } from "@varve/model";
import { decode } from "../wire/decode.ts";
import { encode } from "../wire/encode.ts";
import type { AckId, Holder } from "./ack-id.ts";

export interface ListedStream {
  /** The name of the stream's subscription. */
  readonly name: string;
  /**
   * Tells the stream that its messages were acked or got a new deadline.
   * @param lockMs the new deadline, from now. 0 for an ack or a nack.
   */
  settled(receipts: readonly string[], lockMs: number): void;
  subscriptionChanged(): void;
}

const service = "pubsub-credit";
const notice = {
  name: [1, "string"],
  lockMs: [2, "int"],
  streams: [3, [{ streamId: [1, "int"], receipts: [2, "strings"] }]],
} as const;
const noResponse = new Uint8Array(0);
/** The most pending ack notices to one node. Further ones are dropped, so that a stalled node costs bounded memory. */
const noticesPerNodeMax = 256;

export class StreamDirectory implements Disposable {
  readonly #gateway: Gateway;
  readonly #streams = new Map<number, ListedStream>();
  readonly #noticesInFlight = new Map<number, number>();
  readonly #serving: Disposable;
  #lastId = 0;

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
    this.#serving = gateway.links.serve(service, (_, request) => {
      const { name, lockMs, streams } = decode(notice, request);
      for (const { streamId, receipts } of streams) this.#apply(name, streamId, receipts, lockMs);
      return noResponse;
    });
  }

  add(stream: ListedStream): Holder {
    this.#lastId += 1;
    this.#streams.set(this.#lastId, stream);
    return { nodeId: this.#gateway.nodeId, streamId: this.#lastId };
  }

  remove({ streamId }: Holder): void {
    this.#streams.delete(streamId);
  }

  subscriptionChanged(name: string): void {
    for (const stream of this.#streams.values()) if (stream.name === name) stream.subscriptionChanged();
  }

  /**
   * Tells the streams that delivered these messages of their acks or new deadlines. Call it only for a caller that
   * may read the subscription.
   */
  notify(name: string, ackIds: readonly AckId[], lockMs: number): void {
    const { links, nodeId: ownId, node } = this.#gateway;
    for (const [nodeId, byStream] of receiptsByHolder(ackIds)) {
      const streams = Array.from(byStream, ([streamId, receipts]) => ({ streamId, receipts }));
      if (nodeId === ownId) {
        for (const { streamId, receipts } of streams) this.#apply(name, streamId, receipts, lockMs);
      } else if (links.liveNodes().includes(nodeId as NodeId) && this.#count(nodeId, 0) < noticesPerNodeMax) {
        this.#count(nodeId, 1);
        const done = () => this.#count(nodeId, -1);
        links.call(nodeId as NodeId, service, encode(notice, { name, lockMs, streams }), node.signal).then(done, done);
      }
    }
  }

  [Symbol.dispose](): void {
    this.#serving[Symbol.dispose]();
  }

  #apply(name: string, streamId: number, receipts: readonly string[], lockMs: number): void {
    const stream = this.#streams.get(streamId);
    if (stream?.name === name) stream.settled(receipts, lockMs);
  }

  #count(nodeId: number, change: number): number {
    const count = (this.#noticesInFlight.get(nodeId) ?? 0) + change;
    this.#noticesInFlight.set(nodeId, count);
    return count;
  }
}

/** Groups the receipts in ack ids by the node and stream that delivered them. */
function receiptsByHolder(ackIds: readonly AckId[]): Map<number, Map<number, string[]>> {
  const byNode = new Map<number, Map<number, string[]>>();
  let receipts: string[] = [];
  let last: Holder | undefined;
  for (const { holder, receipt } of ackIds) {
    if (holder === undefined) continue;
    if (holder !== last) {
      const byStream = byNode.get(holder.nodeId) ?? new Map<number, string[]>();
      receipts = byStream.get(holder.streamId) ?? [];
      byNode.set(holder.nodeId, byStream.set(holder.streamId, receipts));
      last = holder;
    }
    receipts.push(receipt);
  }
  return byNode;
}
