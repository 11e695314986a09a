// SDK calls as a new user first writes them.

import type { Varve } from "@varve/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { scenario } from "./groups/fixture.ts";

test("ifNotExists returns the existing topic unchanged, also to concurrent callers", () =>
  scenario({ brokers: 3 }, async ({ cluster, varve: { admin } }) => {
    const clients = [await cluster.connect(), await cluster.connect(), await cluster.connect()];
    const [first, ...others] = await Promise.all(
      clients.map((client) => client.admin.createTopic({ name: "t", partitions: 2, ifNotExists: true })),
    );
    expect(first).toMatchObject({ name: "t", partitionCount: 2, replicationFactor: 3 });
    expect(others).toEqual([first, first]);
    expect(await admin.createTopic({ name: "t", partitions: 5 }, { ifNotExists: true })).toEqual(first);
    expect(
      await admin.createTopics([{ name: "t" }, { name: "no good" }, { name: "u" }], { ifNotExists: true }),
    ).toMatchObject([{ value: first }, { failure: { code: "INVALID_TOPIC_EXCEPTION" } }, { value: { name: "u" } }]);
    await expect(admin.createTopic({ name: "t" })).rejects.toMatchObject({ code: "TOPIC_ALREADY_EXISTS" });
  }));

const sendAdvice = 'as in send("orders", { value: "text" })';

test.each<[string, (varve: Varve) => unknown, string]>([
  ["a bare string", (varve) => varve.send("orders", "text" as never), sendAdvice],
  ["bare bytes", (varve) => varve.send("orders", new Uint8Array(9) as never), sendAdvice],
  ["a list of strings", (varve) => varve.send("orders", ["text"] as never), sendAdvice],
  ["a delayed string", (varve) => varve.send("orders", "text" as never, { delayMs: 1 }), sendAdvice],
  [
    "kafkajs's argument",
    (varve) => varve.send({ topic: "orders", messages: [] } as never, undefined as never),
    sendAdvice,
  ],
  ["null in a transaction", (varve) => varve.transaction((tx) => tx.send("orders", null as never)), sendAdvice],
  ["a string as a request", (varve) => varve.request("orders", "text" as never), "pass the topic and then one object"],
  ["a group name as options", (varve) => varve.consume("orders", "billing" as never), '{ group: "billing" }'],
  ["a name as a topic", ({ admin }) => admin.createTopic("new" as never), '{ name: "new" }'],
])("%s gets an error that shows the right call", (_, call, advice) =>
  scenario({}, ({ varve }) => expect(async () => call(varve)).rejects.toThrow(advice)),
);

test("a reply's unknown field causes one warning", () =>
  scenario({}, async ({ cluster }) => {
    const warnings: string[] = [];
    const varve = await cluster.connect({ onWarning: (message) => warnings.push(message) });
    void varve.serve("orders", () => ({ value: "12", currency: "EUR" }));
    for (const _ of [1, 2]) expect((await varve.request("orders", { value: "tea" })).text()).toBe("12");
    expect(warnings).toEqual([expect.stringMatching(/^reply: unknown field "currency" is ignored; .*JSON.stringify/)]);
  }));

test.each<[string, (varve: Varve) => { ready(): Promise<void> }]>([
  ["run", (varve) => varve.run("missing", { group: "g" }, () => {})],
  ["pipeline", (varve) => varve.pipeline({ id: "g", topics: "missing" }, () => {})],
  ["a group consumer", (varve) => varve.consume("missing", { group: "g" })],
  ["a consumer", (varve) => varve.consume("missing")],
])("a failure of %s that ready() reports is not also an unhandled rejection", (_, start) =>
  scenario({}, async ({ cluster, varve }) => {
    const unhandled = vi.fn();
    process.on("unhandledRejection", unhandled);
    onTestFinished(() => void process.off("unhandledRejection", unhandled));
    await expect(start(varve).ready()).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    await cluster.pass(100);
    expect(unhandled).not.toHaveBeenCalled();
  }),
);
