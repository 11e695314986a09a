// Workers of one queue whose options disagree, and handlers that hang.

import { expect, test } from "vitest";
import { inJobWorld } from "./job-world.ts";

const named = (name: string) => ({ header: "name", equals: name });

test.each([false, true])(
  "workers with different filters each get only their own jobs; started together: %s",
  (isTogether) =>
    inJobWorld({ queue: false }, async ({ cluster, varve, run, warnings }) => {
      const ran = { mail: [], sms: [] };
      const start = (name: string) =>
        varve
          .work("t", { group: "g", filter: named(name), clientId: name }, (job) => ran[name].push(job.header("name")))
          .ready();
      if (isTogether) await run(Promise.all([start("mail"), start("sms")]));
      else for (const name of ["mail", "sms"]) await run(start(name));
      await run(
        varve.send(
          "t",
          Array.from({ length: 12 }, (_, at) => ({ value: "x", headers: { name: at % 2 ? "mail" : "sms" } })),
        ),
      );
      await cluster.pass(10_000);
      expect(ran).toEqual({ mail: Array(6).fill("mail"), sms: Array(6).fill("sms") });
      for (const other of ["mail", "sms"])
        expect(warnings).toContainEqual(
          expect.stringMatching(new RegExp(`disagree about share.filter.*clientId "${other}"`)),
        );
    }),
);

test("a worker that omits a stored filter is warned", () =>
  inJobWorld({ queue: { "share.filter": JSON.stringify(named("mail")) } }, async ({ work, warnings }) => {
    await work();
    expect(warnings).toEqual([expect.stringContaining("fail its stored filter")]);
  }));

test("a second worker lowers the attempts and drops the dead letters only once the first has left", () =>
  inJobWorld({ queue: false }, async ({ cluster, varve, run, work, warnings }) => {
    const config = () => run(varve.admin.queues.config("g"));
    const stopFirst = await work(undefined, { retry: { attempts: 10 }, deadLetter: "dlq.g" });
    await work(undefined, { retry: { attempts: 1 }, deadLetter: false });
    await cluster.pass(10_000);
    expect(await config()).toMatchObject({
      "share.delivery.count.limit": "10",
      "errors.deadletterqueue.topic.name": "dlq.g",
    });
    expect(warnings.filter((warning) => warning.includes("disagree"))).toHaveLength(2);
    await stopFirst();
    await cluster.pass(10_000);
    expect(await config()).toMatchObject({
      "share.delivery.count.limit": "1",
      "errors.deadletterqueue.topic.name": "",
    });
  }));

test("workers with the same options are not warned", () =>
  inJobWorld({ queue: false }, async ({ cluster, work, warnings }) => {
    const options = { retry: { attempts: 3 }, filter: named("mail") };
    await Promise.all([work(undefined, options), work(undefined, options)]);
    await cluster.pass(10_000);
    expect(warnings).toEqual([]);
  }));

test("a handler that hangs fails its attempt, and the worker ends only without a free slot", () =>
  inJobWorld({}, async ({ cluster, varve, run }) => {
    const options = {
      group: "g",
      concurrency: 2,
      retry: { attempts: 1 },
      processingTimeoutMs: 500,
      closeTimeoutMs: 500,
      onError() {},
    };
    const worker = varve.work("t", options, (job) => (job.text() === "hang" ? new Promise(() => {}) : "done"));
    const ended = worker.catch((error) => error);
    const resultOf = async (value: string) =>
      run(varve.job("g", await run(varve.send("t", { value }, { keepResult: true }))).result());
    await expect(resultOf("hang")).rejects.toThrow(/dead-lettered after 1 delivery.*500 ms/);
    expect(await resultOf("quick")).toBe("done");
    await expect(resultOf("hang")).rejects.toThrow(/500 ms/);
    await cluster.pass(5_000);
    expect(await ended).toMatchObject({ name: "ProcessingTimeoutError" });
  }));
