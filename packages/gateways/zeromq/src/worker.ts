// A PULL client, which takes jobs from the queue in batches. ZeroMQ has no acks, so a job is accepted
// once the client has it: when it responds to a PING behind the batch, or with ZMTP 3.0, which has no PING,
// when the batch is written.

import { closeLabelOfFailure, type QueueConsumer, type QueueJob, type QueueSubscriber } from "@varve/gateway";
import type { ClusterError, Subject } from "@varve/model";
import type { Timer } from "@varve/runtime";
import { encodePing } from "./codec.ts";
import { jobWindowMax, probeMsMax } from "./limits.ts";
import { encodeRecord } from "./mapping.ts";
import type { Peer, Queue, Role } from "./role.ts";

const probe = "probe";
const writePollMsMax = 100;

export class Worker implements Role, QueueSubscriber {
  readonly #peer: Peer;
  readonly #queue: Queue;
  #consumer: QueueConsumer | undefined;
  #joining: AbortController | undefined;
  /**
   * The most jobs in the next batch. It grows while batches are full, so that a few jobs are spread over all
   * workers and a backlog moves fast.
   */
  #window = 1;
  #batch: number[] = [];
  /**
   * The worker's state. It is "dealing" while the queue is handing it the jobs of one batch, and then "sent" until
   * the client has received that batch.
   */
  #state: "starting" | "idle" | "dealing" | "sent" = "starting";
  #isDraining = false;
  #timer: Timer | undefined;

  constructor(peer: Peer, queue: Queue) {
    this.#peer = peer;
    this.#queue = queue;
  }

  async prepare(): Promise<void> {
    const { node, caller, connection } = this.#peer;
    const queue = { ...this.#queue, from: "earliest", isTemporary: false } as const;
    this.#joining = new AbortController();
    this.#consumer = await node.gateway.queues.consume(caller, queue, this, { signal: this.#joining.signal });
    this.#joining = undefined;
    if (connection.isClosed) this.closed();
  }

  start(): void {
    const { node, connection, hasCommands } = this.#peer;
    if (!hasCommands) return this.#open();
    // A client that ignores PING could confirm no job, and would only keep them from the others.
    connection.send(encodePing(0, probe));
    this.#timer = node.gateway.ports.clock.setTimer(probeMsMax, () =>
      this.#peer.fail(`a worker with ZMTP 3.1 must respond to PING, and this one has not for ${probeMsMax} ms`),
    );
  }

  credit(): number {
    const isOpen = (this.#state === "idle" || this.#state === "dealing") && !this.#peer.connection.isClosed;
    return isOpen && !this.#isDraining ? this.#window - this.#batch.length : 0;
  }

  deliver({ tag, message }: QueueJob): void {
    if (this.#state === "idle") void Promise.resolve().then(() => this.#endBatch());
    this.#state = "dealing";
    this.#batch.push(tag);
    this.#peer.connection.send(encodeRecord(message));
  }

  failed(error: ClusterError): void {
    this.#peer.fail(`the queue of jobs failed: ${error.message}`, closeLabelOfFailure(error));
  }

  pong(context: Subject): void {
    if (this.#state === "starting" && context === probe) this.#open();
    else if (this.#state === "sent" && context === String(this.#batch.at(-1))) this.#accept();
  }

  drain(): boolean {
    this.#isDraining = true;
    return this.#batch.length > 0;
  }

  /** Closes the worker's consumer, so that the queue delivers the jobs of an unconfirmed batch again. */
  closed(): void {
    this.#timer?.cancel();
    this.#joining?.abort();
    const { node } = this.#peer;
    if (this.#consumer === undefined) return;
    node.unsettled += 1;
    void this.#consumer.close().then(() => {
      node.unsettled -= 1;
    });
  }

  /** Called at shutdown, once the client has confirmed its last batch. */
  protected drained(): void {
    this.#peer.connection.close();
  }

  #open(): void {
    this.#timer?.cancel();
    this.#state = "idle";
    this.#consumer!.wake();
  }

  #endBatch(): void {
    this.#state = "sent";
    const { connection, hasCommands } = this.#peer;
    if (hasCommands) connection.send(encodePing(0, String(this.#batch.at(-1))));
    else this.#awaitWrite(1, false);
  }

  /**
   * Accepts a batch's jobs once the socket has written it. A failed write empties the output too, so the
   * connection must still be open one turn later.
   */
  #awaitWrite(delayMs: number, wasWritten: boolean): void {
    const { node, connection } = this.#peer;
    if (connection.isClosed) return;
    this.#timer = node.gateway.ports.clock.setTimer(delayMs, () => {
      if (wasWritten && !connection.isClosed) this.#accept();
      else if (connection.queuedBytes === 0) this.#awaitWrite(1, true);
      else this.#awaitWrite(Math.min(2 * delayMs, writePollMsMax), false);
    });
  }

  #accept(): void {
    const consumer = this.#consumer!;
    this.#timer?.cancel();
    for (const tag of this.#batch) consumer.settle(tag, "accept");
    const wasFull = this.#batch.length === this.#window;
    this.#window = wasFull ? Math.min(jobWindowMax, Math.ceil(1.25 * this.#window)) : Math.ceil(this.#batch.length / 2);
    this.#batch = [];
    this.#state = "idle";
    if (this.#isDraining) this.drained();
    else consumer.wake();
  }
}
