// Shared subscriptions (MQTT 5, section 4.8.2). Each name and filter is a temporary queue, so its
// members may be on any node.

import { type BusCaller, mayConsume, type ProtocolContext, type QueueSpec } from "@varve/gateway";
import { ClusterError, type Subject, textOfSubject, toFailure } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { TopicFilter } from "../codec/index.ts";
import type { SharedMember, SharedSubscriber, SharedSubscriptions } from "./contract.ts";
import { Member, type MemberHost } from "./member.ts";

export type * from "./contract.ts";

/**
 * The share group settings of a shared subscription. The lock duration is how long a failed node's messages wait
 * for another member.
 */
const settings = { "share.record.lock.duration.ms": "10000" };

export class SharedGroups implements SharedSubscriptions {
  readonly #gateway: ProtocolContext["gateway"];
  readonly #closed = new AbortController();
  readonly #closing = new Map<Subject, Promise<unknown>>();
  readonly #host: MemberHost = {
    closing: (filterText, stored) => {
      const all = Promise.all([this.#closing.get(filterText), stored]).then(() => {
        if (this.#closing.get(filterText) === all) this.#closing.delete(filterText);
      });
      this.#closing.set(filterText, all);
    },
  };

  constructor({ gateway, catalog }: Pick<ProtocolContext, "gateway" | "catalog">) {
    this.#gateway = gateway;
    gateway.queues.attach(catalog);
  }

  async join(
    caller: BusCaller,
    filter: TopicFilter,
    keepMs: number,
    subscriber: SharedSubscriber,
    signal: AbortSignal,
  ): Promise<SharedMember> {
    // If the last member has just left, its messages must not reach the next one.
    await untilAborted(Promise.resolve(this.#closing.get(filter.text)), signal);
    const member = new Member(this.#host, filter.text, subscriber);
    const options = { keeper: keepMs > 0 ? { id: keeperOf(caller), keepMs } : undefined, signal };
    const queues = this.#queuesOf(filter);
    // A denial comes first, so that it leaves no claim on the other queues.
    const denied = queues.filter((queue) => !mayConsume(caller, queue));
    try {
      for (const queue of new Set([...denied, ...queues]))
        await member.add((each) => this.#gateway.queues.consume(caller, queue, each, options));
    } catch (error) {
      // A stored session may have been a member before, and an outage must not cost it its messages.
      member.detach(keepMs);
      throw error;
    }
    return member;
  }

  mayJoin(caller: BusCaller, filter: TopicFilter): boolean {
    return this.#queuesOf(filter).every((queue) => mayConsume(caller, queue));
  }

  async lossMark({ groupIds }: SharedMember, signal: AbortSignal): Promise<number> {
    const { admin } = await this.#gateway.node.client();
    let sum = 0;
    for (const groupId of groupIds) {
      for (const { status } of (await admin.queues.describe(groupId, { signal })).partitions) {
        if (status === undefined) throw new ClusterError("LEADER_NOT_AVAILABLE", `queue ${groupId} is unavailable`);
        sum += status.removedAtMs;
      }
    }
    return sum;
  }

  forget(caller: BusCaller, filter: TopicFilter): Promise<void> {
    const forgotten = this.#forget(caller, filter);
    this.#host.closing(filter.text, forgotten);
    return forgotten;
  }

  async #forget(caller: BusCaller, filter: TopicFilter): Promise<void> {
    const { queues, ports } = this.#gateway;
    try {
      for (const queue of this.#queuesOf(filter))
        await queues.forget("mqtt", queue, keeperOf(caller), this.#closed.signal);
    } catch (error) {
      const fields = { clientId: caller.clientId, filter: textOfSubject(filter.text), cause: toFailure(error).message };
      ports.logger.warn("a shared subscription keeps messages for an MQTT session that has ended", fields);
    }
  }

  async close(signal: AbortSignal): Promise<void> {
    const aborted = new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve(), { once: true }));
    if (!signal.aborted) await Promise.race([Promise.all(this.#closing.values()), aborted]);
    this.#closed.abort(new ClusterError("BROKER_NOT_AVAILABLE", "the node is stopping"));
  }

  #queuesOf({ text, filter, shareName }: TopicFilter): QueueSpec[] {
    const name = textOfSubject(shareName!);
    const subjects = text.slice(`$share/${shareName}/`.length);
    return this.#gateway.routes
      .topicsOf("mqtt", filter)
      .map((topic) => ({ topic, name, filter: subjects, from: "latest", settings, isTemporary: true }));
  }
}

/**
 * The id under which a session keeps a shared subscription's queue. It includes the user, since each has its own
 * client ids.
 */
function keeperOf({ session, clientId }: BusCaller): string {
  return JSON.stringify([session.principal.user, clientId]);
}
