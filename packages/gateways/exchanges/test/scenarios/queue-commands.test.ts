// What the operator's queue commands do to the queues of AMQP and STOMP.

import { expect, test } from "vitest";
import { getAll, sendAll, single, toDead } from "./steps.ts";
import { inExchangesWorld } from "./world.ts";

test("prune spares a declared queue, also one that a worker has created, until it is deleted", () =>
  inExchangesWorld(single, async ({ open, run, pass, varve: { admin } }) => {
    const client = await open(1);
    for (const name of ["adopted", "undeclared"]) {
      await run(admin.createTopic({ name, partitions: 1 }));
      await run(admin.queues.create(name, { topics: name }));
    }
    await run(client.queue("adopted"));
    await run(client.queue("lasting", {}, toDead));
    await run(client.queue("temporary", { isAutoDelete: true }));
    await pass(10_000);
    expect(await run(admin.queues.gateway("adopted"))).toBe("amqp");
    expect(await run(admin.queues.gateway("amqp.dead-letters"))).toBe("amqp");
    expect(await run(admin.queues.prune({ idleMs: 0 }))).toMatchObject([{ groupId: "undeclared" }]);
    await run(client.deleteQueue("adopted"));
    await pass(10_000);
    expect(await run(admin.queues.prune({ idleMs: 0 }))).toMatchObject([{ groupId: "adopted" }]);
  }));

test.each([{ isAutoDelete: false }, { isAutoDelete: true }])("a deleted group skips no message: %o", (flags) =>
  inExchangesWorld(single, async ({ open, run, varve: { admin } }) => {
    const client = await open(1);
    await run(client.queue("q", flags));
    await run(sendAll(client, "q", ["waiting"]));
    await run(admin.queues.delete((await run(admin.queues.list()))[0]!.groupId));
    expect(await run(getAll(client, "q"))).toEqual(["waiting"]);
  }),
);

test("a routed dead letter is settled, and one from a worker's other topic is not", () =>
  inExchangesWorld(single, async ({ open, run, pass, varve }) => {
    const { queues } = varve.admin;
    const client = await open(1);
    await run(client.queue("dead"));
    await run(client.queue("q", {}, toDead));
    await run(sendAll(client, "q", ["rejected"]));
    (await run(client.session.get("q")))!.delivery.settle("reject");
    await pass(10_000);
    expect(await run(getAll(client, "dead"))).toEqual(["rejected"]);
    expect(await run(queues.deadLetters("q"))).toMatchObject({ jobs: [] });
    expect(await run(queues.redrive("q"))).toMatchObject({ redriven: 0 });

    await run(varve.admin.createTopic({ name: "other", partitions: 1 }));
    await run(varve.send("other", [{ value: "job" }]));
    const worker = varve.work("other", { group: "q" }, (job) => job.reject());
    await pass(2_000);
    worker.close();
    await run(worker);
    expect(await run(queues.redrive("q"))).toMatchObject({ redriven: 1 });
    expect(await run(getAll(client, "q"))).toEqual([]);
  }));
