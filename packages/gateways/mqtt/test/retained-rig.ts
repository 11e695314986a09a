// A store of retained messages on an in-memory catalog and a virtual clock.

import { ClusterError } from "@varve/model";
import { Allowance, sleep, turn } from "@varve/runtime";
import { diskOnly } from "@varve/sim";
import { parseTopicFilter } from "../src/codec/index.ts";
import { RetainedStore } from "../src/retained/index.ts";

export const { signal } = new AbortController();
export const config = { "max.message.bytes": 100_000, "segment.bytes": 1_048_576, "cleanup.policy": ["delete"] };

class Rig {
  entries = new Map();
  /** The records, as "topic=payload". */
  records = [];
  calls = { write: 0, read: 0 };
  failure;
  recordFailure;
  topicIds = { mqtt: "m1", secret: "s1" };
  routedTo = "mqtt";
  /** Bytes that may be produced before the quota is used up. */
  allowance = Number.POSITIVE_INFINITY;

  constructor(clock, limits = { messagesMax: 160_000, bytesMax: 167_772_160 }) {
    this.clock = clock;
    const pass = async (kind) => {
      this.calls[kind] += 1;
      await sleep(clock, 5);
      if (this.failure !== undefined) throw this.failure;
    };
    const { entries } = this;
    let version = 0;
    this.catalog = {
      owner: { nodeId: 1, epoch: 1 },
      async write(_, changes) {
        await pass("write");
        for (const change of changes)
          change.kind === "put" ? entries.set(change.key, change) : entries.delete(change.key);
        return { kind: "written", version: ++version };
      },
      get: (_, key) => pass("read").then(() => entries.get(key)),
      async list(_, { prefix = "", after, limit }) {
        await pass("read");
        const keys = [...entries.keys()].filter((key) => key.startsWith(prefix) && key > after).sort();
        return { entries: keys.slice(0, limit).map((key) => entries.get(key)), more: keys.length > limit };
      },
      async *watch() {
        yield { kind: "reset" };
        yield { kind: "updates", updates: [...entries].map(([key, entry]) => ({ key, entry })) };
        yield { kind: "synced" };
        await new Promise(() => {});
      },
    };
    let acked = Promise.resolve();
    const open = ({ session }) => ({
      check: (topic) =>
        session.permissions.allowsKey("write", "mqtt", topic)
          ? undefined
          : new ClusterError("TOPIC_AUTHORIZATION_FAILED", "denied"),
      publish: ({ subject, payload }, published) => {
        this.records.push(`${subject}=${Buffer.from(payload)}`);
        const position = { topicId: this.topicIds[this.routedTo] };
        acked = acked
          .then(() => turn(clock))
          .then(() => published(this.recordFailure, this.recordFailure ? undefined : position));
      },
    });
    const gateway = {
      ports: { clock },
      limits: { watch() {} },
      routes: { route: (_, key) => ({ topic: this.routedTo, key }) },
      links: { serve() {}, liveNodes: () => [] },
      topicOf: (name) => this.topicIds[name] && { topicId: this.topicIds[name] },
      publisher: { open },
      busTopics: { ensureForWrite: async (name) => ({ config, topicId: this.topicIds[name] }), writeRejection() {} },
    };
    this.restart = () => {
      this.store = new RetainedStore(
        {
          gateway: { ...gateway, memory: { allowance: (bytesMax) => new Allowance(bytesMax) } },
          catalog: this.catalog,
        },
        limits,
      );
    };
    this.restart();
  }

  /** A connection of a user who may use the topics that start with `prefix`. */
  connect(user = "ada", prefix = "") {
    const produceQuota = {
      charge: (bytes) => (this.allowance -= bytes),
      delayMs: () => (this.allowance > 0 ? 0 : 100),
    };
    const session = {
      principal: { user },
      permissions: { allowsKey: (_, topic, key) => key.startsWith(prefix) && (topic === "mqtt" || user === "ada") },
      quotasOf: () => ({ produceQuota, fetchQuota: { charge() {}, delayMs: () => 0 } }),
    };
    const caller = { protocol: "mqtt", session, clientId: "c" };
    const client = { caller, holds: 0, settled: [], unknown: [] };
    const channel = this.store.openChannel(caller, () => {
      client.holds += 1;
      return () => (client.holds -= 1);
    });
    client.publish = (topic, text, more = {}) =>
      new Promise((resolve) => {
        const message = { topic, payload: Buffer.from(text), qos: 1, retain: true, properties: {}, ...more };
        channel.publish(message, (failure) => {
          client.settled.push(topic);
          if (failure?.isUnknown) client.unknown.push(topic);
          resolve(failure?.code ?? "ok");
        });
      });
    client.messages = async (...filters) => {
      const messages = [];
      for await (const { deliverable } of this.store.matching(caller, filters.map(parseTopicFilter), signal))
        messages.push(deliverable.message);
      return messages;
    };
    client.topics = async (...filters) => (await client.messages(...filters)).map(({ topic }) => topic);
    return client;
  }
}

export const withRig = (body, limits) => () =>
  diskOnly({ seed: 1, turn: () => new Promise(setImmediate) }).run(({ clock }) => body(new Rig(clock, limits)));
