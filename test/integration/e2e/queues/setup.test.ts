// Starting a queue worker: options, group settings, permissions and missing topics.

import type { WorkOptions } from "@varve/client";
import { expect, test } from "vitest";
import { scenario } from "./fixture.ts";

const superUser = { username: "admin", password: "admin-secret" };

test("a new group gets defaults, and later workers change only what they name", () =>
  scenario({}, async ({ varve, work }) => {
    const configAfter = async (options: Partial<WorkOptions>) => {
      await work(options).run.ready();
      return varve.admin.queues.config("g");
    };
    const defaults = { "share.retry.backoff.ms": "1000", "errors.deadletterqueue.topic.name": "dlq.g" };
    expect(await configAfter({})).toEqual(defaults);
    const changed = { ...defaults, "share.order": "key", "errors.deadletterqueue.topic.name": "" };
    expect(await configAfter({ orderBy: "key", deadLetter: false })).toEqual(changed);
    expect(await configAfter({})).toEqual(changed);
  }));

test("a worker of a prepared group needs only read permissions", () =>
  scenario({ superUser }, async ({ cluster, varve, work, until }) => {
    const { security } = varve.admin;
    const allow = (resourceType: "topic" | "group", resourceName: string) =>
      security.createAcls([{ principal: "User:mailer", operation: "read", resourceType, resourceName }]);
    await security.createUser("mailer", "mailer-secret");
    const mailer = await cluster.connect({ auth: { username: "mailer", password: "mailer-secret" } });
    await expect(work({}, undefined, mailer).run).rejects.toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });
    await allow("topic", "jobs");
    await expect(work({}, undefined, mailer).run).rejects.toMatchObject({ code: "GROUP_AUTHORIZATION_FAILED" });
    await allow("group", "g");
    await expect(work({}, undefined, mailer).run).rejects.toThrow("which an administrator can set in advance");

    const prepared = work({ lockMs: 10_000 }).run;
    await prepared.ready();
    prepared.close();
    await prepared;
    await expect(work({ lockMs: 5_000 }, undefined, mailer).run).rejects.toThrow(
      "needs share.record.lock.duration.ms=5000",
    );
    const { run, jobs } = work({ lockMs: 10_000, retry: { attempts: 5 } }, undefined, mailer);
    await varve.send("jobs", { value: "a" });
    await until(() => jobs.length === 1);
    await security.deleteAcls({ resourceType: "group" });
    await expect(run).rejects.toMatchObject({ code: "GROUP_AUTHORIZATION_FAILED" });
  }));

test("a missing or deleted topic fails the worker", () =>
  scenario({}, async ({ cluster, varve, work }) => {
    const missing = { code: "UNKNOWN_TOPIC_OR_PARTITION" };
    await expect(varve.work("typo", { group: "g" }, () => {})).rejects.toMatchObject(missing);
    await expect(Array.fromAsync(varve.work("typo", { group: "g" }))).rejects.toMatchObject(missing);
    expect((await varve.admin.listTopics()).map(({ name }) => name)).not.toContain("dlq.g");
    const { run } = work();
    await run.ready();
    await (await cluster.connect()).admin.deleteTopic("jobs");
    await expect(run).rejects.toMatchObject(missing);
  }));

test("a worker follows a topic that is recreated", () =>
  scenario({}, async ({ cluster, work, until }) => {
    const { run, jobs } = work();
    await run.ready();
    const other = await cluster.connect();
    await other.admin.deleteTopic("jobs");
    await other.admin.createTopic({ name: "jobs", partitions: 2 });
    await other.send("jobs", { partition: 1, value: "again" });
    await until(() => jobs.length === 1);
    expect(jobs[0]!.text()).toBe("again");
  }));

test("invalid options are rejected at once", () =>
  scenario({}, async ({ varve, work }) => {
    const cases: [object, string][] = [
      [{ group: undefined }, "the group option"],
      [{ concurrency: 0 }, "concurrency is 0"],
      [{ prefetch: -1 }, "prefetch is -1"],
      [{ lockMs: 5 }, "lockMs is 5"],
      [{ retry: 3 }, "retry must be an object"],
      [{ retry: { attempts: 0 } }, "attempts is 0"],
      [{ orderBy: "partition" }, "orderBy is"],
      [{ from: { offset: 3 } }, "from is"],
      [{ deadLetter: true }, "deadLetter must be"],
      [{ deadLetter: "jobs" }, "would loop forever"],
    ];
    for (const [options, message] of cases) expect(() => work(options)).toThrow(message);
    expect(() => varve.work(/jobs/ as never, { group: "g" })).toThrow("needs a topic name");
    await expect(work({ group: "my group" }).run).rejects.toThrow("deadLetter option");
  }));
