// Counts the subscribers of all nodes. A caller learns nothing about channels that it may not read.

import { type BusCaller, type Gateway, type InterestTable, literalPrefix } from "@varve/gateway";
import { protocols, type Subject, separatorOfTopic, translateSubject } from "@varve/model";
import { forEachInSlices } from "@varve/runtime";
import { filterOfKey, interestKeyOf, type Kind, kindOfKey } from "./mapping.ts";

const { separator } = protocols.redis;

export class SubscriberCounts {
  readonly table: InterestTable;
  readonly #gateway: Gateway;

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
    this.table = gateway.interest.table("redis", filterOfKey);
  }

  /** Counts a channel's subscribers for the reply to PUBLISH, which includes patterns, or to SPUBLISH. */
  receivers(caller: BusCaller, channel: Subject, isShard: boolean): number {
    let count = 0;
    for (const { key, total } of this.table.match(channel)) if ((kindOfKey(key) === "s") === isShard) count += total;
    return count > 0 && this.#mayRead(caller, channel) ? count : 0;
  }

  subscribers(caller: BusCaller, kind: Kind, channel: Subject): number {
    const count = this.table.get(interestKeyOf(kind, channel))?.total ?? 0;
    return count > 0 && this.#mayRead(caller, channel) ? count : 0;
  }

  /** The channels or patterns that have a subscriber. */
  async names(caller: BusCaller, kind: Kind, isWanted?: (name: Subject) => boolean): Promise<Subject[]> {
    const names = new Set<Subject>();
    await forEachInSlices(this.#gateway.ports.clock, this.table.entries(), ({ key }) => {
      const name = key.slice(1);
      if (kindOfKey(key) !== kind || isWanted?.(name) === false) return;
      if (kind === "p" ? this.#mayReadAll(caller, key) : this.#mayRead(caller, name)) names.add(name);
    });
    return [...names];
  }

  #mayRead({ session, clientId }: BusCaller, channel: Subject): boolean {
    const { topic, key } = this.#gateway.routes.route("redis", channel);
    return session.permissions.allowsKey("read", topic, key, clientId);
  }

  #mayReadAll({ session, clientId }: BusCaller, patternKey: string): boolean {
    const filter = filterOfKey(patternKey);
    const prefix = literalPrefix(filter, separator);
    return this.#gateway.routes.topicsOf("redis", filter).every((topic) => {
      const key = translateSubject(prefix, separator, separatorOfTopic(topic));
      return session.permissions.allowsKeyPrefix("read", topic, key, clientId);
    });
  }
}
