// Policies, which change the rules of existing and later queues.

import { Management } from "@varve/gateway-exchanges";
import { expect, test } from "vitest";
import { callerOf } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { getAll, sendAll, single } from "./steps.ts";
import { type ExchangesWorld, inExchangesWorld } from "./world.ts";

type Definition = Record<string, string | number>;

async function policiesOf({ run, context }: ExchangesWorld, nodeId: number) {
  const { policies } = await run(Management.open(context(nodeId), callerOf().session));
  return {
    put: (name: string, pattern: string, definition: Definition, priority = 0) =>
      policies.put({ virtualHost: "/", name, pattern, applyTo: "all", priority, definition }),
    delete: (name: string) => policies.delete("/", name),
  };
}

test("a policy limits queues that exist, on every node, and later ones, until it is deleted", () =>
  inExchangesWorld({}, async (fixture) => {
    const { run, open } = fixture;
    const [client, policies] = [await open(2), await policiesOf(fixture, 1)];
    await run(Promise.all([client.queue("short.old"), client.queue("long")]));
    await run(client.publish("", "short.old", "a"));
    await run(policies.put("short", "^short\\.", { "max-length": 1, overflow: "reject-publish" }));
    await run(client.queue("short.new"));
    expect(await run(sendAll(client, "short.old", ["b"]))).toEqual(["limit"]);
    expect(await run(sendAll(client, "short.new", ["a", "b"]))).toEqual(["stored", "limit"]);
    expect(await run(sendAll(client, "long", ["a", "b"]))).toEqual(["stored", "stored"]);
    await run(client.queue("short.old"));
    await run(policies.delete("short"));
    expect(await run(sendAll(client, "short.old", ["c"]))).toEqual(["stored"]);
    expect(await run(getAll(client, "short.old"))).toEqual(["a", "c"]);
  }));

test("a policy gives a running consumer's queue a delivery limit and dead letters", () =>
  inExchangesWorld(single, async (fixture) => {
    const { run, pass, open } = fixture;
    const [client, policies] = [await open(1), await policiesOf(fixture, 1)];
    await run(Promise.all([client.queue("jobs", {}, { "x-queue-type": "quorum" }), client.queue("dead")]));
    const consumer = await run(client.consume("jobs", { accepts: false }));
    await run(policies.put("low", "jobs", { "message-ttl": 1 }));
    await run(
      policies.put(
        "retry",
        "jobs",
        { "delivery-limit": 1, "dead-letter-exchange": "", "dead-letter-routing-key": "dead" },
        5,
      ),
    );
    await run(client.publish("", "jobs", "poison"));
    for (let turn = 0; turn < 4; turn += 1) {
      await pass(2_000);
      consumer.received.at(-1)!.delivery.settle("release");
    }
    expect(consumer.texts).toEqual(["poison", "poison"]);
    expect(await run(getAll(client, "dead"))).toEqual(["poison"]);
  }));

test("an exchange takes its alternate from a policy", () =>
  inExchangesWorld(single, async (fixture) => {
    const { run, open } = fixture;
    const [client, policies] = [await open(1), await policiesOf(fixture, 1)];
    await run(Promise.all([client.exchange("orders", "direct"), client.queue("rest")]));
    await run(client.bind("amq.fanout", "rest"));
    await run(policies.put("catch", "^orders$", { "alternate-exchange": "amq.fanout" }));
    expect(await run(client.publish("orders", "unknown", "a"))).toBe("stored");
    await run(policies.delete("catch"));
    expect(await run(client.publish("orders", "unknown", "b"))).toBe("unroutable");
  }));

test.each([1, 2, 3])("a stored policy is applied although node %i is killed just then", (killed) =>
  inExchangesWorld({}, async (fixture) => {
    const { run, pass, open, kill, context } = fixture;
    const alive = (killed % 3) + 1;
    const [client, policies] = [await open(alive), await policiesOf(fixture, killed)];
    const names = Array.from({ length: 20 }, (_, at) => `jobs.${at}`);
    await run(Promise.all(names.map((name) => client.queue(name))));
    const management = await run(Management.open(context(alive), callerOf().session));
    void policies.put("ttl", "^jobs", { "message-ttl": 9_000 }).catch(() => {});
    while (management.policies.list("/").length === 0) await pass(1);
    kill(killed);
    await pass(40_000);
    expect(names.map((name) => management.queue("/", name)!.rules.messageTtlMs)).toEqual(names.map(() => 9_000));
  }),
);

test("a policy that could not be honoured is rejected", () =>
  inExchangesWorld(single, async (fixture) => {
    const policies = await policiesOf(fixture, 1);
    const rejects = (pattern: string, definition: Definition, text: string) =>
      expect(fixture.run(policies.put("bad", pattern, definition))).rejects.toThrow(text);
    await rejects(".", { "federation-upstream": "east" }, "no equivalent of federation-upstream");
    await rejects(".", { "max-length": -1 }, "'x-max-length'");
    await rejects(".", { overflow: "explode" }, "'x-overflow'");
    await rejects(".", { "dead-letter-routing-key": 7 }, "'x-dead-letter-routing-key'");
    await rejects(".", { "alternate-exchange": 7 }, "'alternate-exchange'");
    await rejects(".", {}, "is empty");
    for (const pattern of ["a(?!b)", "^(?!a)b|c", "^(?!a)?b", "^(?!a"])
      await rejects(pattern, { expires: 1 }, "not valid RE2");
    await rejects("(a{900}){900}", { expires: 1 }, "repeats written out");
  }));
