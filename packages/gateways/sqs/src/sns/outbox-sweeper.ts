// Delivers what publishes have left in the outbox. The reachable SQS node with the lowest id does this. Two
// sweepers at once only repeat writes, which the queues skip.

import type { GatewayFinding, ProtocolContext } from "@varve/gateway";
import { ClusterError, InvariantError } from "@varve/model";
import { sleep, ThrottledLogger, withTimeout } from "@varve/runtime";
import type { SqsNode } from "../call.ts";
import { sqsErrorOf } from "../errors.ts";
import { sqsFindingsMax } from "../limits.ts";
import { BacklogLimits, limitCheckMs } from "./backlog-limits.ts";
import type { Delivery } from "./delivery.ts";
import { topicNameOfKey } from "./names.ts";
import { type Pending, waitedMs } from "./outbox.ts";
import { redeliver } from "./redelivery.ts";
import { holdRetention } from "./retention-hold.ts";

const service = "sns.outbox-sweeper";
const sweepMs = 2_000;
/**
 * How long a subscription's oldest undelivered SNS message may wait before the cluster's health reports the
 * subscription.
 */
const delayedMs = 10_000;
const backoffMsMax = 30_000;
const workersMax = 64;

export class OutboxSweeper {
  readonly #context: ProtocolContext;
  readonly #node: SqsNode;
  readonly #logger: ThrottledLogger;
  readonly #serving: Disposable;
  readonly #closing = new AbortController();
  /** Each subscription's oldest undelivered publish, as of the last periodic search for undelivered SNS messages. */
  #firsts: readonly Pending[] = [];
  /** Whether this node ran the last periodic search for undelivered SNS messages, so that `#firsts` is complete. */
  #isSweeper = false;
  /**
   * The subscriptions that wait for their deliveries to be retried, in order, each with one of its undelivered
   * publishes.
   */
  readonly #due = new Map<string, Pending>();
  /** The subscriptions whose deliveries are being retried now. */
  readonly #running = new Set<string>();
  /**
   * The subscriptions whose retries are taking too long. They no longer count against the limit on concurrent
   * retries, so that they hold up no other.
   */
  readonly #overdue = new Set<string>();

  constructor(context: ProtocolContext, node: SqsNode) {
    const { gateway, broker } = context;
    this.#context = context;
    this.#node = node;
    this.#logger = new ThrottledLogger(gateway.ports, { intervalMs: delayedMs });
    this.#serving = gateway.links.serve(service, () => new Uint8Array(0));
    broker.addHealthSource(() => this.#findings());
    void this.#repeat(sweepMs, () => this.#sweep());
    const { signal } = this.#closing;
    const limits = new BacklogLimits(gateway, node.outbox, (entry) => this.#deliveryOf(entry), signal);
    gateway.limits.watch("sns-delayed-copies", () => (this.#isSweeper ? [limits.limitUse()] : []));
    // Each task has its own loop, since an unavailable dead-letter queue must not delay the others.
    for (const task of [
      () => holdRetention(context, this.#firsts, signal),
      () => limits.deadLetterExpiring(this.#firsts),
      () => limits.trim(this.#firsts),
    ])
      void this.#repeat(limitCheckMs, async () => (this.#isSweeper ? task() : undefined));
  }

  close(): void {
    this.#serving[Symbol.dispose]();
    this.#closing.abort(new ClusterError("BROKER_NOT_AVAILABLE", "this node is shutting down"));
  }

  /**
   * Runs work periodically, and ignores its failures. The cluster's health already reports an unavailable
   * key-value store, and on a standby cluster that is expected.
   */
  async #repeat(intervalMs: number, work: () => Promise<void>): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) await sleep(this.#node.ports.clock, intervalMs, signal).then(work).catch(sqsErrorOf);
  }

  async #sweep(): Promise<void> {
    const { outbox } = this.#node;
    const seen = new Set(this.#firsts.map(({ key }) => key));
    const isSweeper = this.#mayHaveTopics() && !(await this.#hasLowerSweeper());
    const firsts = isSweeper ? await outbox.firstEntries(this.#closing.signal).catch(sqsErrorOf) : [];
    // The list needs every shard of the catalog. Without it, the known backlogs can still be delivered.
    if (Array.isArray(firsts)) [this.#firsts, this.#isSweeper] = [firsts, isSweeper];
    // The publisher of a new entry is probably still delivering it.
    for (const first of this.#firsts)
      if (seen.has(first.key) && !this.#running.has(first.subscription)) this.#due.set(first.subscription, first);
    this.#startWorkers();
  }

  /** Whether the cluster may have SNS topics. One without them is spared the polling. */
  #mayHaveTopics(): boolean {
    for (const name of this.#context.broker.topicNames()) if (name.startsWith("sns")) return true;
    return this.#firsts.length > 0;
  }

  async #hasLowerSweeper(): Promise<boolean> {
    const { links, nodeId, ports } = this.#context.gateway;
    for (const other of links.liveNodes().filter((id) => id < nodeId)) {
      const response = await withTimeout(ports.clock, sweepMs, `node ${other} has not responded`, undefined, (signal) =>
        links.call(other, service, new Uint8Array(0), signal).catch(sqsErrorOf),
      );
      if (response instanceof Uint8Array) return true;
    }
    return false;
  }

  #startWorkers(): void {
    for (const [subscription, entry] of this.#due) {
      if (this.#running.size - this.#overdue.size >= workersMax || this.#closing.signal.aborted) return;
      this.#due.delete(subscription);
      this.#running.add(subscription);
      void this.#deliverPage(entry);
    }
  }

  async #deliverPage(entry: Pending): Promise<void> {
    const { outbox } = this.#node;
    const { signal } = this.#closing;
    const { subscription } = entry;
    const timer = this.#node.ports.clock.setTimer(delayedMs, () => this.#overdue.add(subscription));
    try {
      const delivery = await this.#deliveryOf(entry);
      const { items, more } = await outbox.backlogOf(entry, signal);
      if (delivery !== undefined) await redeliver(delivery, items);
      else if (items.length > 0) {
        await outbox.remove(items, signal);
        this.#logger.warn("dropped the waiting copies of a deleted SNS subscription", { subscription });
      }
      if (more) this.#due.set(subscription, entry);
    } catch (error) {
      // One subscription's failure, of whatever kind, must not stop the node.
      if (error instanceof InvariantError) throw error;
      if (!signal.aborted) this.#logger.warn("SNS copies are waiting", { subscription, reason: String(error) });
      // Each attempt reads the originals again, so a lasting failure is retried less and less often.
      this.#overdue.add(subscription);
      this.#startWorkers();
      const { clock } = this.#node.ports;
      const backoffMs = Math.min(Math.max(0, waitedMs(entry, clock)) / 20, backoffMsMax);
      await sleep(clock, backoffMs, signal).catch(sqsErrorOf);
    }
    timer.cancel();
    this.#overdue.delete(subscription);
    this.#running.delete(subscription);
    this.#startWorkers();
  }

  /**
   * Looks up the topic and subscription of an undelivered publish.
   * @returns undefined if either was deleted.
   */
  async #deliveryOf({ subscription: key }: Pending): Promise<Delivery | undefined> {
    const node = this.#node;
    const { signal } = this.#closing;
    const { topics, subscriptions } = node.sns();
    // Outdated metadata could lack a topic or an ACL, which would drop the copies.
    await this.#context.gateway.cluster.catchUp(signal);
    const [topic, subscription] = await Promise.all([
      topics.get(topicNameOfKey(key), signal),
      subscriptions.get(key, signal),
    ]);
    if (topic === undefined || subscription?.value.topicEntryId !== topic.id || !topics.hasTopic(topic))
      return undefined;
    return { node, topic, subscription, signal, publisher: undefined };
  }

  #findings(): GatewayFinding[] {
    const { clock } = this.#node.ports;
    const delayed = this.#firsts.filter((first) => waitedMs(first, clock) >= delayedMs);
    return delayed.slice(0, sqsFindingsMax).map((first) => ({
      kind: "sns-delayed",
      severity: "warning",
      what: `messages have waited ${Math.round(waitedMs(first, clock) / 1_000)} s for the queue of SNS subscription ${first.subscription}`,
      next: `restore the queue; unless the subscription has a RedrivePolicy, the messages are lost once the retention of topic ${first.log} ends`,
      resources: [{ type: "topic", name: first.log }],
    }));
  }
}
