// One connection in one shared subscription: a queue consumer for each topic that the filter is routed to.

import type { AcknowledgeType, QueueConsumer, QueueJob, QueueSubscriber } from "@varve/gateway";
import type { Subject } from "@varve/model";
import { deliverableOf } from "../mapping/index.ts";
import type { SharedMember, SharedSubscriber } from "./contract.ts";

/** The services that all members of shared subscriptions on a node use. */
export interface MemberHost {
  /**
   * Reports that a member is leaving.
   * @param stored resolves once its departure is stored.
   */
  closing(filterText: Subject, stored: Promise<unknown>): void;
}

export class Member implements SharedMember {
  readonly #host: MemberHost;
  readonly #subscriber: SharedSubscriber;
  readonly #filterText: Subject;
  readonly #consumers: QueueConsumer[] = [];
  #state: "joining" | "active" | "leaving" | "closed" = "joining";

  constructor(host: MemberHost, filterText: Subject, subscriber: SharedSubscriber) {
    this.#host = host;
    this.#subscriber = subscriber;
    this.#filterText = filterText;
  }

  get groupIds(): readonly string[] {
    return this.#consumers.map(({ groupId }) => groupId);
  }

  async add(consume: (subscriber: QueueSubscriber) => Promise<QueueConsumer>): Promise<void> {
    const consumer: QueueConsumer = await consume({
      credit: () => (this.#state === "active" ? this.#subscriber.credit() : 0),
      deliver: (job) => this.#deliver(consumer, job),
      failed: (error) => this.#subscriber.failed(error),
    });
    this.#consumers.push(consumer);
  }

  resume(): void {
    if (this.#state === "joining") this.#state = "active";
    if (this.#state === "active") for (const consumer of this.#consumers) consumer.wake();
  }

  detach(keepMs: number): void {
    if (this.#state === "closed") return;
    const hasLeft = this.#state === "leaving";
    this.#state = "closed";
    const stored = this.#consumers.map((consumer) => consumer.close(hasLeft ? 0 : keepMs));
    this.#host.closing(this.#filterText, Promise.all(stored));
  }

  leave(): void {
    if (this.#state === "closed") return;
    this.#state = "leaving";
    this.#closeIfSettled();
  }

  #deliver(consumer: QueueConsumer, { tag, message }: QueueJob): void {
    const deliverable = message.encoded(deliverableOf);
    if (deliverable === null) {
      this.#subscriber.skipped();
      return consumer.settle(tag, "accept");
    }
    const settle = (ackType: AcknowledgeType) => {
      consumer.settle(tag, ackType);
      this.#closeIfSettled();
    };
    this.#subscriber.deliver(deliverable, { accept: () => settle("accept"), release: () => settle("release") });
  }

  /**
   * Closes a departed member once it has no unacknowledged message. Closing earlier would send messages that the
   * client is about to acknowledge to another member too.
   */
  #closeIfSettled(): void {
    if (this.#state === "leaving" && this.#consumers.every(({ unsettled }) => unsettled === 0)) this.detach(0);
  }
}
