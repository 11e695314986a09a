// A lasting queue that is declared again shares its topic's name with the deleted one, and nothing else.

import { sleep } from "@varve/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";
import { inExchangesWorld, messageOf } from "./world.ts";

const { signal } = new AbortController();

test("messages that a cut-off node still has for a deleted queue do not reach its successor", () =>
  inExchangesWorld({}, async ({ world, run, pass, open, gateway }) => {
    const first = await open(1);
    await run(first.queue("mail"));
    const { partitions } = await run((await run(gateway(1).node.client())).admin.describeTopic("mail"));
    const leader = partitions[0]!.leader!;
    const [isolated, third] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
    const [operator, publisher, committer] = [await open(leader), await open(isolated), await open(isolated)];
    const commit = (text: string) => committer.sender.commit([1, 2].map(() => messageOf("", "mail", text)));
    await run(Promise.all([publisher.publish("", "mail", "stored"), commit("stored")]));

    world.network.partition([`n${isolated}`], [`n${leader}`, `n${third}`]);
    const late = Promise.allSettled([publisher.publish("", "mail", "late"), commit("late")]);
    await run(operator.deleteQueue("mail"));
    await run(operator.queue("mail"));
    const consumer = await run(operator.consume("mail"));
    world.network.healAll();
    await run(late);

    expect(await run(publisher.publish("", "mail", "new"))).toBe("stored");
    await pass(5_000);
    expect(consumer.texts).toEqual(["new"]);
  }));

test("a reaper's requests that arrive late spare the successors' messages and groups", () =>
  inExchangesWorld({ shape: [bothRoles] }, async ({ run, pass, open, varve }) => {
    const deletions = vi.spyOn(Object.getPrototypeOf(varve.raw) as typeof varve.raw, "deleteTopic");
    const jobs = Object.getPrototypeOf(varve.raw.jobs) as typeof varve.raw.jobs;
    const purges = vi.spyOn(jobs, "purgeBefore");
    const [groupDeletions, resets] = [vi.spyOn(jobs, "deleteIfOwner"), vi.spyOn(jobs, "configureIfOwner")];
    onTestFinished(() => void vi.restoreAllMocks());
    const client = await open(1);
    await run(varve.admin.createTopic({ name: "adopted", partitions: 1 }));
    for (const name of ["owned", "adopted"]) {
      await run(client.queue(name));
      await run(client.publish("", name, "old"));
      await run(client.deleteQueue(name));
      await run(client.queue(name));
      await run(client.publish("", name, "new"));
    }
    const [[topicId], [groupId, place, before]] = [deletions.mock.lastCall!, purges.mock.lastCall!];
    await run(varve.raw.deleteTopic(topicId, signal));
    await run(varve.raw.jobs.purgeBefore(groupId, place, before, signal));
    const [deletion, reset] = [groupDeletions.mock.lastCall!, resets.mock.lastCall!];
    await expect(run(varve.raw.jobs.deleteIfOwner(deletion[0], deletion[1], signal))).rejects.toThrow("share.owner");
    await expect(run(varve.raw.jobs.configureIfOwner(reset[0], reset[1], reset[2], signal))).rejects.toThrow(
      "share.owner",
    );
    for (const name of ["owned", "adopted"])
      expect(await run(varve.admin.queues.config(name))).toMatchObject({ "share.retention.strict": "false" });
    const consumers = [await run(client.consume("owned")), await run(client.consume("adopted"))];
    await pass(500);
    expect(consumers.map(({ texts }) => texts)).toEqual([["new"], ["new"]]);
  }));

test("the reaper leaves a user's topic and share group alone, though they have a queue's name", () =>
  inExchangesWorld({ shape: [bothRoles] }, async ({ run, pass, open, varve }) => {
    const client = await open(1);
    const take = (group: string, topic: string) =>
      run(varve.raw.jobs.take(group, topic, { limit: 9, waitMs: 0, from: "earliest", isPrepared: true }));
    await run(client.queue("mail"));
    await run(varve.admin.deleteTopic("mail"));
    await run(varve.admin.createTopic({ name: "mail", partitions: 1 }));
    await run(varve.raw.jobs.create("mail", "mail", { settings: new Map(), from: "earliest", signal }));
    await run(varve.send("mail", { value: "job" }));

    // A Kafka client's group has no settings. The declaration fails, since the group reads another topic.
    await run(varve.raw.jobs.create("kafka", "mail", { settings: new Map(), from: "earliest", signal }));
    await expect(run(client.queue("kafka"))).rejects.toThrow("reads another topic");
    await pass(5_000);
    await expect(run(client.session.checkQueue("mail"))).rejects.toThrow("no queue 'mail'");
    expect((await run(varve.admin.queues.list())).map(({ groupId }) => groupId).sort()).toEqual(["kafka", "mail"]);
    expect(await take("mail", "mail")).toHaveLength(1);
  }));

test("a message that arrives during a deletion with if-empty keeps the queue, or is unroutable", () =>
  inExchangesWorld({}, async ({ run, open, gateway }) => {
    const [owner, publisher] = [await open(1), await open(2)];
    const { node, ports } = gateway(1);
    const { jobs } = (await run(node.client())).raw;
    const describe = jobs.describe.bind(jobs);
    onTestFinished(() => void vi.restoreAllMocks());
    const race = async (name: string, afterCount: number) => {
      await run(owner.queue(name));
      let counts = 0;
      let sent: Promise<unknown[]> | undefined;
      const spy = vi.spyOn(jobs, "describe").mockImplementation(async (...args) => {
        const state = await describe(...args);
        if (++counts !== afterCount) return state;
        const committed = publisher.session.sender().commit([1, 2].map(() => messageOf("", name, "text")));
        sent = Promise.all([publisher.publish("", name, "text"), committed]);
        await sleep(ports.clock, 3_000);
        return state;
      });
      const deleted = await run(owner.deleteQueue(name, { ifEmpty: true }).catch(({ message }) => message));
      spy.mockRestore();
      return [deleted, ...(await run(sent!)).flat()];
    };
    expect(await race("early", 1)).toEqual(["queue 'early' in vhost '/' not empty", "stored", "stored", "stored"]);
    expect(await run(publisher.publish("", "early", "text"))).toBe("stored");
    expect(await race("late", 2)).toEqual([0, "unroutable", "unroutable", "unroutable"]);

    await run(owner.queue("own", { isExclusive: true }));
    await run(owner.deleteQueue("own", { ifEmpty: true }));
    expect(await run(publisher.publish("", "own", "text"))).toBe("unroutable");
    expect(owner.losses).toEqual([]);
  }));
