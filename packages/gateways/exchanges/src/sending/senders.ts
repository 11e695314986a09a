// A node's senders, and the routing of its dead letters.

import type { BusCaller, ProtocolContext } from "@varve/gateway";
import { ThrottledLogger } from "@varve/runtime";
import { allPermissions, gatewayNodePrincipal, type RateQuota } from "@varve/security";
import type { PublishResult, Sender } from "../contract.ts";
import { deadMessage } from "../dead-letters/deaths.ts";
import { type OfferLetter, Relay } from "../dead-letters/relay.ts";
import { ExchangeError } from "../errors.ts";
import type { DeadLetter } from "../stores/contract.ts";
import { stagingTopic, waitingTopic } from "../stores/group/layout.ts";
import { PerQueue } from "../stores/group/per-queue.ts";
import type { GroupStore } from "../stores/group-store.ts";
import type { Queue, Topology } from "../topology/contract.ts";
import { Copier, type CopierOptions } from "./copies.ts";
import { QueueFullError } from "./length-limit.ts";
import { OrderedSender, type SenderHost, type SenderOptions } from "./sender.ts";

export interface SendersOptions {
  readonly context: Pick<ProtocolContext, "gateway" | "config">;
  readonly topology: Topology;
  readonly consumers: CopierOptions["consumers"];
  readonly stores: { readonly group: GroupStore };
}

const noQuota: RateQuota = { bytesPerSecond: Infinity, charge() {}, delayMs: () => 0 };
const nodeCaller: BusCaller = {
  protocol: "amqp",
  clientId: "",
  session: {
    principal: gatewayNodePrincipal("amqp"),
    permissions: allPermissions,
    quotasOf: () => ({ produceQuota: noQuota, fetchQuota: noQuota }),
  },
};
const warningIntervalMs = 60_000;

export class Senders {
  readonly #host: SenderHost;
  /** The sender of each queue's dead letters, which keeps them in order. */
  readonly #letters: PerQueue<{ readonly sender: OrderedSender; readonly warnings: ThrottledLogger }>;

  constructor({ context: { gateway, config }, topology, consumers, stores }: SendersOptions) {
    const { deadLetter } = this;
    const relay = new Relay(stagingTopic, gateway, topology, deadLetter, this.#offerLetter);
    new Relay(waitingTopic, gateway, topology, deadLetter, this.#offerLetter);
    const copier = new Copier({
      gateway,
      topology,
      consumers,
      store: stores.group,
      expectLetters: () => relay.expectLetters(),
    });
    this.#host = { gateway, topology, copier, deadLetter, checksUserIds: config["access.control"] !== "off" };
    this.#letters = new PerQueue(topology, ({ virtualHost }) => ({
      // Those who dead-letter bound what they have in flight.
      sender: new OrderedSender(this.#host, nodeCaller, virtualHost, { hold: () => () => {} }),
      warnings: new ThrottledLogger(gateway.ports, { intervalMs: warningIntervalMs }),
    }));
  }

  open(caller: BusCaller, virtualHost: string, options: SenderOptions): Sender {
    return new OrderedSender(this.#host, caller, virtualHost, options);
  }

  /**
   * Routes a message through its queue's dead-letter exchange. One that can never be stored is dropped, as on
   * RabbitMQ.
   */
  readonly deadLetter: DeadLetter = (queue, message, reason) =>
    new Promise((resolve, reject) => {
      if (queue.rules.deadLetterExchange === undefined) return resolve();
      const dead = deadMessage(queue, message, reason, this.#host.gateway.ports.clock.wallMs());
      this.#letters.of(queue).sender.publish(dead, (result) => {
        if (!(result instanceof ExchangeError)) return resolve();
        const mayRetry =
          result.kind === "unavailable" || (result.kind === "limit" && !(result instanceof QueueFullError));
        this.#warn(
          queue,
          mayRetry ? "cannot route a queue's dead letters yet" : "dropped a queue's dead letters",
          result,
        );
        if (mayRetry) reject(result);
        else resolve();
      });
    });

  readonly #offerLetter: OfferLetter = (queue, message, reason, earlier) =>
    new Promise((resolve) => {
      const dead = deadMessage(queue, message, reason, this.#host.gateway.ports.clock.wallMs());
      const all = new Set(earlier);
      const published = (result: PublishResult) => {
        // A queue that was deleted as empty does not count, although the write has succeeded.
        const storedIn = result === "unroutable" ? earlier : [...all];
        const failure = result instanceof ExchangeError ? result : undefined;
        const isDone = storedIn.length > 0 && (failure === undefined || failure.kind === "not-found");
        const cause = failure ?? { message: "they match no queue, or only queues in which they would loop" };
        if (!isDone) this.#warn(queue, "a queue's dead letters are waiting for their target", cause);
        resolve({ isDone, storedIn });
      };
      this.#letters.of(queue).sender.publish(dead, published, all);
    });

  #warn(queue: Queue, text: string, { message: cause }: { readonly message: string }): void {
    this.#letters.of(queue).warnings.warn(text, { virtualHost: queue.virtualHost, queue: queue.name, cause });
  }
}
