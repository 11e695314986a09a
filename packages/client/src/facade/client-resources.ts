// Creates what a client owns, and closes it in a safe order.

import { untilAborted } from "@varve/runtime";
import { closedError } from "../connection/brokers/brokers.ts";
import type { ClientContext } from "../connection/client-context.ts";
import { Queues } from "../jobs/client-calls/queues.ts";
import { JobLookups } from "../jobs/handles/job-lookups.ts";
import { QueueDefinition } from "../jobs/queue-object/define-queue.ts";
import { PendingAdds } from "../jobs/queue-object/pending-adds.ts";
import { Queue } from "../jobs/queue-object/queue.ts";
import type { QueueHost } from "../jobs/queue-object/queue-host.ts";
import type { QueueOptions } from "../jobs/queue-object/queue-options.ts";
import type { Send } from "../jobs/request-reply/request-protocol.ts";
import type { Consumer } from "../log/consumer/consumer.ts";
import type { Member } from "../log/group/member.ts";
import { KeyCalls } from "../log/keys/key-calls.ts";
import type { WaitOptions } from "../log/producer/producer-options.ts";
import { Transactions } from "../log/transaction/transactions.ts";
import { ClientProducers } from "../log/typed/client-producers.ts";
import { Admin } from "./admin.ts";
import { RawClient } from "./raw-client.ts";

/**
 * The producers, consumers, workers and queue objects of one `Varve`. The client is open until the
 * first `close`. A finishing handler may still send, so readers close first, then producers, and
 * the connections last.
 */
export class ClientResources {
  readonly admin: Admin;
  readonly raw: RawClient;
  readonly producers: ClientProducers;
  readonly consumers: Set<Consumer> = new Set();
  readonly members: Set<Member> = new Set();
  /** The functions that `varve.onClose` has registered. */
  readonly closeHooks: Set<() => unknown> = new Set();
  readonly transactions: Transactions;
  readonly queues: Queues;
  #jobs: JobLookups | undefined;
  #keys: KeyCalls | undefined;
  #queueHost: QueueHost | undefined;
  readonly #definedQueues = new WeakMap<QueueDefinition, Queue>();
  readonly #context: ClientContext;
  #closing: Promise<void> | undefined;

  constructor(context: ClientContext, send: Send) {
    this.#context = context;
    this.admin = new Admin(context);
    this.producers = new ClientProducers(context);
    this.raw = new RawClient(context, this.members);
    this.transactions = new Transactions(context, this.members);
    this.queues = new Queues(context, send);
  }

  /** The service through which all of this client's `JobHandle`s fetch job statuses and await results. */
  get lookups(): JobLookups {
    this.#jobs ??= new JobLookups(this.#context);
    return this.#jobs;
  }

  get keys(): KeyCalls {
    this.#keys ??= new KeyCalls(this.#context);
    return this.#keys;
  }

  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  /**
   * Checks that the client is still usable.
   * @throws {ClusterError} once the client has started to close.
   */
  assertOpen(): void {
    if (this.#closing !== undefined) throw closedError();
  }

  /**
   * Implements `varve.queue`. A name gives a new `Queue` on each call, and a `QueueDefinition` always
   * gives the same instance.
   */
  queue(name: string | QueueDefinition, options: QueueOptions | undefined): Queue {
    this.#queueHost ??= {
      context: this.#context,
      admin: this.admin,
      lookups: this.lookups,
      queues: this.queues,
      adds: new PendingAdds(),
      isClosing: () => this.#closing !== undefined,
      producer: () => this.producers.shared,
    };
    if (!(name instanceof QueueDefinition))
      return new Queue(this.#queueHost, new QueueDefinition(name, options === undefined ? {} : options));
    if (options !== undefined) throw name.kinds.invalid("pass its options to defineQueue");
    if (!this.#definedQueues.has(name)) {
      // Another copy of the SDK may be another release, whose checked jobs have a different form.
      const own = name.constructor === QueueDefinition ? name : new QueueDefinition(name.name, name.options);
      this.#definedQueues.set(name, new Queue(this.#queueHost, own));
    }
    return this.#definedQueues.get(name)!;
  }

  /** Closes everything that the client owns. Later calls return the first call's promise. */
  close(options: WaitOptions): Promise<void> {
    this.#closing ??= this.#close(options);
    return this.#closing;
  }

  async #close(options: WaitOptions): Promise<void> {
    for (const consumer of [...this.consumers]) consumer.close();
    const hooks = [...this.closeHooks].map(async (hook) => hook());
    const hooksEnded = Promise.allSettled(hooks);
    // Handlers that are finishing may still send.
    if (this.members.size + this.queues.workers.size > 0) await this.#closeMembers(options.signal);
    if (hooks.length > 0) await untilAborted(hooksEnded, options.signal).catch(() => {});
    if (this.#queueHost !== undefined) await untilAborted(this.#queueHost.adds.drain(), options.signal).catch(() => {});
    if (this.#keys !== undefined) await untilAborted(this.#keys.drain(), options.signal).catch(() => {});
    this.queues.requester.close();
    await this.transactions.close(options);
    const ended = await this.producers.close(options);
    await this.#context.brokers.close();
    for (const outcome of ended) if (outcome.status === "rejected") throw outcome.reason;
  }

  /**
   * Closes the client's group members and queue workers, and waits for them until `signal` aborts.
   * Their errors are ignored here, since the application gets those from each one's own loop or
   * promise.
   */
  async #closeMembers(signal: AbortSignal | undefined): Promise<void> {
    const members = [...this.members, ...this.queues.workers];
    for (const member of members) member.close();
    try {
      await untilAborted(Promise.allSettled(members.map(({ closed }) => closed)), signal);
    } catch (reason) {
      for (const member of members) member.abandon(reason);
    }
  }
}
