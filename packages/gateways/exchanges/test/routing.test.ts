import { hashedName } from "@varve/model";
import { describe, expect, test } from "vitest";
import { ExchangeError, type HeaderValue, type Message } from "../src/index.ts";
import { queueRulesOf, requireEquivalentQueue } from "../src/topology/arguments.ts";
import { Declarations } from "../src/topology/declarations.ts";
import { type BindingValue, decodeEntry, encodeValue, keys, type Value } from "../src/topology/entries.ts";
import { topicNameOf } from "../src/topology/names.ts";
import { route } from "../src/topology/routing/route.ts";
import { TopicTrie, wordsOf } from "../src/topology/routing/topic-trie.ts";
import { UsageTable } from "../src/topology/usage.ts";

type Table = Record<string, HeaderValue>;
const declared = { virtualHost: "/", user: "ann", isDurable: true, isAutoDelete: false };

/** Ids are names. A destination that is not an exchange becomes a queue. */
class Host {
  readonly state = new Declarations();
  #version = 0;

  exchange(name: string, type: string, table: Table = {}): this {
    const value = { ...declared, id: name, name, type, isInternal: false, arguments: Object.entries(table) };
    return this.#put(keys.exchange("/", name), value);
  }

  bind(source: string, name: string, routingKey = "", table: Table = {}, selector?: string): this {
    const queue = { ...declared, id: name, name, isExclusive: true, arguments: [] };
    if (!this.state.byId(name)) this.#put(keys.queue("/", name), { ...queue, storage: { kind: "exclusive" } });
    const { id: sourceId, routing } = this.state.exchange("/", source)!;
    const ends = { source, sourceId, destination: name, destinationId: name };
    const destinationKind = this.state.byId(name)!.kind;
    const value = { ...declared, ...ends, destinationKind, routing, routingKey, selector };
    return this.#put(keys.binding(name, `${this.#version}`), { ...value, arguments: Object.entries(table) });
  }

  route(exchange: string, routingKey: string, headers: Table = {}, more: Partial<Message> = {}) {
    const message = { body: new Uint8Array(), exchange, routingKey, properties: {}, ...more };
    const found = route(this.state, { serves: () => true, randomUint32: () => 0 }, "/", {
      ...message,
      headers: Object.entries(headers),
    });
    if (found instanceof ExchangeError) throw found;
    return found;
  }

  queues(...query: Parameters<Host["route"]>): string[] {
    return this.route(...query)!
      .queues.map(({ name }) => name)
      .sort();
  }

  #put(key: string, value: Value): this {
    this.state.set(key, decodeEntry({ key, value: encodeValue(value), version: ++this.#version }));
    return this;
  }
}

describe("topic patterns", () => {
  function matches(pattern: readonly string[], key: readonly string[]): boolean {
    const [word, ...rest] = pattern;
    if (word === undefined) return key.length === 0;
    if (word === "#") return matches(rest, key) || (key.length > 0 && matches(pattern, key.slice(1)));
    return key.length > 0 && (word === "*" || word === key[0]) && matches(rest, key.slice(1));
  }

  function allKeys(words: readonly string[], length: number): string[] {
    if (length === 1) return [...words];
    return [...words, ...allKeys(words, length - 1).flatMap((rest) => words.map((word) => `${word}.${rest}`))];
  }

  test("every short pattern matches as its definition says, also after others are removed", () => {
    const trie = new TopicTrie<string>();
    const all = allKeys(["a", "", "*", "#"], 4);
    for (const pattern of all) trie.add(pattern, pattern);
    for (const pattern of all.filter((_, at) => at % 3 === 0)) trie.remove(pattern, pattern);
    const kept = all.filter((_, at) => at % 3 !== 0);
    for (const key of allKeys(["a", "b", "", "#"], 4)) {
      const found: string[] = [];
      trie.match(key, found);
      expect(found.sort(), key).toEqual(kept.filter((pattern) => matches(wordsOf(pattern), wordsOf(key))).sort());
    }
  });

  test("a pattern on which backtracking would never end is matched", () => {
    const host = new Host().bind("amq.topic", "q", `${"#.a.".repeat(60)}b`);
    expect(host.queues("amq.topic", `${"a.".repeat(126)}c`)).toEqual([]);
    expect(host.queues("amq.topic", `${"a.".repeat(126)}b`)).toEqual(["q"]);
  });
});

describe("routing", () => {
  test("a queue gets one copy however many bindings and routing keys match", () => {
    const host = new Host()
      .bind("amq.direct", "a", "red")
      .bind("amq.direct", "a", "blue")
      .bind("amq.direct", "b", "blue");
    expect(host.queues("amq.direct", "red")).toEqual(["a"]);
    expect(host.queues("amq.direct", "red", {}, { moreRoutingKeys: ["blue"] })).toEqual(["a", "b"]);
    expect(host.queues("", "a", {}, { moreRoutingKeys: ["a", "b", "missing"] })).toEqual(["a", "b"]);
    expect(host.route("missing", "red")).toBeUndefined();
  });

  test("further routing keys cause bounded work", () => {
    const host = new Host();
    for (let at = 0; at < 1_000; at += 1) host.bind("amq.topic", `q${at}`, "#").bind("amq.direct", `q${at}`, `k${at}`);
    const moreRoutingKeys = Array.from({ length: 20_000 }, (_, at) => `k${at}`);
    expect(host.queues("amq.direct", "", {}, { moreRoutingKeys })).toHaveLength(1_000);
    expect(() => host.route("amq.topic", "k", {}, { moreRoutingKeys })).toThrow("too many CC and BCC keys");
  });

  test("a headers exchange compares values by x-match", () => {
    const host = new Host()
      .bind("amq.match", "all", "", { size: 1n, color: "red", "x-zone": "eu" })
      .bind("amq.match", "any", "", { "x-match": "any", size: 1n, color: "red" })
      .bind("amq.match", "with-x", "", { "x-match": "any-with-x", "x-zone": "eu" })
      .bind("amq.match", "present", "", { color: null })
      .bind("amq.match", "bytes", "", { id: { kind: "list", items: [Uint8Array.of(1, 2)] } });
    expect(host.queues("amq.match", "", { size: 1, color: "red" })).toEqual(["all", "any", "present"]);
    expect(host.queues("amq.match", "", { size: "1", color: "blue", "x-zone": "eu" })).toEqual(["present", "with-x"]);
    expect(host.queues("amq.match", "", { id: { kind: "list", items: [Uint8Array.of(1, 2)] } })).toEqual(["bytes"]);
  });

  test("cycles of exchange bindings and of alternate exchanges end", () => {
    const host = new Host().exchange("a", "fanout").exchange("b", "topic");
    host.bind("a", "b").bind("b", "a", "#").bind("a", "qa").bind("b", "qb", "x.*");
    expect(host.queues("b", "x.y")).toEqual(["qa", "qb"]);
    host.exchange("c", "direct", { "alternate-exchange": "d" }).exchange("d", "direct", { "alternate-exchange": "c" });
    expect(host.queues("c", "k")).toEqual([]);
  });

  test("an alternate exchange gets what matches no binding of an existing destination", () => {
    const host = new Host().exchange("main", "direct", { "alternate-exchange": "amq.fanout" });
    host.bind("main", "q", "known").bind("amq.fanout", "rest");
    expect([host.queues("main", "known"), host.queues("main", "other")]).toEqual([["q"], ["rest"]]);
    host.state.set(keys.queue("/", "q"), undefined);
    expect(host.queues("main", "known")).toEqual(["rest"]);
  });

  test("x-delay counts only through a delayed exchange", () => {
    const host = new Host().exchange("later", "x-delayed-message", { "x-delayed-type": "direct" });
    host.bind("later", "q", "k").bind("amq.fanout", "q");
    const delays = [500n, "500", -1n, "soon"].map((delay) => host.route("later", "k", { "x-delay": delay })!.delayMs);
    expect(delays).toEqual([500, 500, 0, 0]);
    expect(host.route("amq.fanout", "k", { "x-delay": 500n })!.delayMs).toBe(0);
  });

  test("a binding's selector filters its messages", () => {
    const host = new Host().bind("amq.topic", "big", "#", {}, "size > 10").bind("amq.topic", "every", "#");
    expect(host.queues("amq.topic", "k", { size: 11n })).toEqual(["big", "every"]);
    expect(host.queues("amq.topic", "k")).toEqual(["every"]);
  });

  test("a message is rejected if selectors would search too much of its headers", () => {
    const host = new Host().bind("amq.topic", "q", "#", {}, Array(100).fill("a LIKE '%b%'").join(" OR "));
    expect(host.queues("amq.topic", "k", { a: "b".repeat(1_000) })).toEqual(["q"]);
    expect(() => host.route("amq.topic", "k", { a: "b".repeat(100_000) })).toThrow("too long for its bindings");
  });
});

describe("declarations", () => {
  const queue = (table: Table) => ({ ...declared, name: "q", isExclusive: false, arguments: Object.entries(table) });

  test.each<Table>([
    { "x-message-ttl": -1n },
    { "x-message-ttl": "10" },
    { "x-expires": 0n },
    { "x-max-priority": 256n },
    { "x-overflow": "drop-tail" },
    { "x-queue-type": "ring" },
    { "x-dead-letter-routing-key": "k" },
  ])("the bad argument %o is rejected by name", (table) => {
    expect(() => queueRulesOf("/", queue(table))).toThrow(`invalid arg '${Object.keys(table)[0]}' for queue 'q'`);
  });

  test("a redeclaration may differ only in arguments that RabbitMQ does not compare", () => {
    const current = queue({ "x-message-ttl": 5n, custom: 1n });
    requireEquivalentQueue("/", queue({ "x-message-ttl": 5, "x-queue-type": "classic" }), current);
    requireEquivalentQueue("/", queue({ "x-queue-type": "quorum" }), queue({}));
    requireEquivalentQueue("/", queue({}), queue({ "x-queue-type": "quorum" }));
    expect(() => requireEquivalentQueue("/", queue({}), current)).toThrow(
      "inequivalent arg 'x-message-ttl' for queue 'q' in vhost '/': received none but current is '5'",
    );
  });

  test("an illegal or reserved name gets a topic with a hash, which is a stored form", () => {
    expect([topicNameOf("/", "mail"), topicNameOf("shop", "mail")]).toEqual(["mail", "shop.mail"]);
    expect(topicNameOf("/", "celery@host")).toMatchInlineSnapshot(`"celery-host-c15797732d30fa98"`);
    for (const name of ["mqtt", "amqp.exclusive", "__consumer_offsets", "é".repeat(120)])
      expect(topicNameOf("/", name)).toBe(hashedName(name, ["/", name]));
  });

  test("a virtual host's topics have a prefix that covers no other host's, and none starts like an option", () => {
    expect([topicNameOf("/prod", "mail"), topicNameOf("my_app-2", "mail")]).toEqual(["prod.mail", "my_app-2.mail"]);
    const hosts = ["shop", "shop.eu", "shop/eu", "shop-eu", "//shop", "-shop", "__shop", "é", "amqp", "amq"];
    const prefixes = hosts.map((host) => topicNameOf(host, "mail").slice(0, -"mail".length));
    expect(prefixes[1]).toMatchInlineSnapshot(`"shop-eu-f633ea1864379015."`);
    for (const [at, host] of hosts.entries()) {
      for (const name of ["eu.mail", "celery@host", "x".repeat(255)])
        expect(prefixes.filter((prefix) => topicNameOf(host, name).startsWith(prefix))).toEqual([prefixes[at]]);
    }
    for (const prefix of prefixes) expect(prefix).toMatch(/^(?!amqp?\.)[a-z][\w-]*\.$/);
    for (const name of ["-v", "@shop.mail", "__mail"]) expect(topicNameOf("/", name)).toMatch(/^q[-_]/);
  });

  test("one user's costly bindings are limited without limiting another's", () => {
    const [stored, pending] = [new UsageTable(), new UsageTable()];
    const ends = {
      source: "x",
      sourceId: "x",
      destination: "q",
      destinationId: "q",
      destinationKind: "queue",
    } as const;
    const binding: BindingValue = {
      ...declared,
      ...ends,
      routing: "topic",
      routingKey: `#${".a".repeat(100)}`,
      arguments: [],
    };
    for (let count = 0; count < 499; count += 1) stored.count(binding, 100, 1);
    stored.admit(binding, 100, pending);
    expect(() => stored.admit(binding, 100, pending)).toThrow("user ann may have at most 50000 header, selector");
    stored.admit({ ...binding, user: "bob" }, 100, pending);
    stored.count(binding, 100, -1);
    stored.admit(binding, 100, pending);
  });
});

test("the estimate of the indexes grows with words and selectors, and returns to zero", () => {
  const host = new Host().exchange("events", "topic").bind("events", "q", "a");
  const { state } = host;
  function growthOf(routingKey: string, selector?: string): number {
    const before = state.indexBytes;
    host.bind("events", "q", routingKey, {}, selector);
    return state.indexBytes - before;
  }
  expect(growthOf(`b${".w".repeat(119)}`)).toBeGreaterThan(7_000);
  expect(growthOf("c", `a${"+1".repeat(30)}=1`)).toBeGreaterThan(12_000);
  for (const key of [...state.entries.keys()]) state.set(key, undefined);
  expect(state.indexBytes).toBe(0);
});
