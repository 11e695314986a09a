// The Exchanges service, which lists and imports the declarations of AMQP and STOMP.

import type { AmqpDeclarations, AmqpPage } from "@varve/client";
import { exchangeApiOf, reapExchanges } from "@varve/gateway-exchanges";
import { catalogTopicName } from "@varve/model";
import { expect, test } from "vitest";
import { inGatewayWorld } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";
import { inExchangesWorld } from "./world.ts";

const common = { virtualHost: "/", isDurable: true, isAutoDelete: false, arguments: {}, policy: {} };
const exchange = (name: string, more = {}) => ({ ...common, name, type: "direct", isInternal: false, ...more });
const queue = (name: string, more = {}) => ({ ...common, name, ...more });
const binding = (source: string, destination: string, routingKey = "") => ({
  virtualHost: "/",
  source,
  destination,
  isToExchange: false,
  routingKey,
  arguments: {},
});

test("a preview predicts the import, whose policies apply without breaking a client's redeclaration", () =>
  inExchangesWorld({ shape: [bothRoles] }, async ({ run, pass, open, varve }) => {
    const client = await open(1);
    await run(client.queue("taken"));
    await run(varve.admin.createTopic({ name: "mail", partitions: 1 }));
    const declarations: AmqpDeclarations = {
      exchanges: [exchange("orders", { policy: { "alternate-exchange": "amq.fanout" } })],
      queues: [
        queue("mail", {
          arguments: { "x-queue-type": "quorum" },
          policy: { "x-max-length": 1 },
        }),
        queue("taken", { policy: { "x-max-length": 1 } }),
        queue("bad", { arguments: { "x-message-ttl": "soon" } }),
      ],
      bindings: [binding("amq.fanout", "mail"), binding("orders", "taken"), binding("orders", "missing")],
    };
    const preview = await run(varve.admin.amqp.declare(declarations, { validateOnly: true }));
    expect(preview).toMatchObject({
      exchanges: [{ isNew: true }],
      queues: [
        { isNew: true, topic: "mail", adoptsTopic: true, ignoredArguments: ["x-queue-type"] },
        { problem: expect.stringContaining("inequivalent policy") },
        { problem: expect.stringContaining("invalid arg 'x-message-ttl'") },
      ],
      bindings: [
        { isNew: true },
        { problem: "its destination was rejected" },
        { problem: "no queue 'missing' in vhost '/'" },
      ],
    });
    expect((await run(varve.admin.amqp.list())).virtualHosts).toEqual([
      { name: "/", exchanges: 0, queues: 1, bindings: 0 },
    ]);
    expect(await run(varve.admin.amqp.declare(declarations))).toEqual(preview);
    const again = Object.values(await run(varve.admin.amqp.declare(declarations))).flat();
    expect(again.map(({ isNew, problem }) => [isNew, problem])).toEqual(
      Object.values(preview)
        .flat()
        .map(({ problem }) => [false, problem]),
    );

    await run(client.exchange("orders", "direct"));
    await run(client.queue("mail"));
    for (const text of ["dropped", "kept"]) await run(client.publish("orders", "unbound", text));
    await pass(1_000);
    const consumer = await run(client.consume("mail"));
    await pass(1_000);
    expect(consumer.texts).toEqual(["kept"]);

    const twins = await run(
      varve.admin.amqp.declare({ exchanges: [], queues: [queue("a.b"), queue("a_b")], bindings: [] }),
    );
    const listed = await run(varve.admin.amqp.list({ search: "b", kind: "queue" }));
    expect(twins.queues.map(({ topic }) => topic)).toEqual(listed.queues.map(({ topic }) => topic));
  }));

test("a node without the gateway lists in pages, and creates nothing for an empty listing", () =>
  inGatewayWorld(
    { shape: [bothRoles], modules: { exchanges: { exchangeApiOf, reapExchanges } } },
    async ({ run, varve }) => {
      const { amqp } = varve.admin;
      expect(await run(amqp.list())).toMatchObject({ virtualHosts: [], next: undefined });
      await expect(run(varve.admin.describeTopic(catalogTopicName))).rejects.toThrow(catalogTopicName);

      const names = Array.from({ length: 130 }, (_, at) => `é ${(at * 37) % 130}`);
      const exchanges = [...names.map((name) => exchange(name)), exchange("last", { virtualHost: "shop" })];
      await run(amqp.declare({ exchanges, queues: [queue("q")], bindings: [binding("é 1", "q", "k\0")] }));
      const pages: AmqpPage[] = [];
      do pages.push(await run(amqp.list({ limit: 11, after: pages.at(-1)?.next })));
      while (pages.at(-1)!.next !== undefined);
      const rows = pages.flatMap((page) => [...page.exchanges, ...page.queues, ...page.bindings]);
      expect(rows.map((row) => ("name" in row ? row.name : row.routingKey))).toEqual([
        ...names.sort(),
        "q",
        "k\0",
        "last",
      ]);
      expect(await run(amqp.list({ search: "é 1", kind: "binding", virtualHost: "/" }))).toMatchObject({
        virtualHosts: [{ name: "/", exchanges: 41, queues: 0, bindings: 1 }],
        exchanges: [],
        bindings: [{ destination: "q" }],
      });
      await expect(run(amqp.list({ after: "%" }))).rejects.toThrow("after must be the `next` of a page");
    },
  ));
