// `varve.request` and `varve.serve`.

import { RemoteError } from "@varve/client";
import { expect, test } from "vitest";
import { aborted } from "../groups/fixture.ts";
import { numbered, scenario } from "./fixture.ts";

test("concurrent requests of several clients each get their own reply", () =>
  scenario({ partitions: 2 }, async ({ cluster, varve }) => {
    const clients = [await cluster.connect(), await cluster.connect()];
    const replies = numbered(100).map((record, at) =>
      clients[at % 2]!.request("jobs", { ...record, headers: { unit: "m" } }),
    );
    for (const _ of [1, 2]) {
      void varve.serve("jobs", async (request) => {
        await cluster.pass(request.offset % 7);
        return { value: `${Number(request.text()) * 2}`, headers: { unit: request.header("unit")! } };
      });
    }
    const texts = (await Promise.all(replies)).map((reply) => `${reply.text()} ${reply.header("unit")}`);
    expect(texts).toEqual(Array.from({ length: 100 }, (_, at) => `${at * 2} m`));
  }));

test("a handler's error or unsendable reply reaches the caller, and is not retried", () =>
  scenario({}, async ({ cluster, varve }) => {
    const errors: unknown[] = [];
    const replies: Record<string, unknown> = { object: { price: 1 }, huge: new Uint8Array(9_000_000), none: undefined };
    const handler = (text: string) => (text in replies ? replies[text] : Promise.reject(new Error("no such item")));
    void varve.serve("jobs", (request) => handler(request.text()) as string, {
      onError: (error) => errors.push(error),
    });
    await expect(varve.request("jobs", { value: "cake" })).rejects.toEqual(new RemoteError("no such item"));
    await expect(varve.request("jobs", { value: "object" })).rejects.toThrow("use JSON.stringify");
    await expect(varve.request("jobs", { value: "huge" })).rejects.toThrow(RemoteError);
    expect((await varve.request("jobs", { value: "none" })).value).toBeNull();
    await cluster.pass(2_000);
    expect(errors).toHaveLength(3);
  }));

test("a server skips expired requests, and a handler's signal aborts at the deadline", () =>
  scenario({}, async ({ cluster, varve, read }) => {
    const timedOut = { code: "REQUEST_TIMED_OUT" };
    await expect(varve.request("jobs", { value: "unserved" }, { timeoutMs: 2_000 })).rejects.toMatchObject(timedOut);
    const handled: string[] = [];
    const server = varve.serve("jobs", async (request, { signal }) => {
      if (request.text() === "slow") await aborted(signal);
      handled.push(request.text());
      return "done";
    });
    await server.ready();
    await expect(varve.request("jobs", { value: "slow" }, { timeoutMs: 1_000 })).rejects.toMatchObject(timedOut);
    await cluster.pass(10);
    await varve.request("jobs", { value: "fast" });
    expect(handled).toEqual(["slow", "fast"]);
    expect(await read("jobs")).toHaveLength(3);
    expect(await read("jobs.replies")).toHaveLength(1);
  }));

test("another server takes over the request of one that stops", () =>
  scenario({}, async ({ cluster, varve }) => {
    const started = Promise.withResolvers<void>();
    const doomed = await cluster.connect();
    const handler = () => new Promise<void>(() => started.resolve());
    const stopped = doomed.serve("jobs", handler).catch(() => {});
    const reply = varve.request("jobs", { value: "a" });
    await started.promise;
    await Promise.all([doomed.close({ signal: AbortSignal.abort() }), stopped]);
    void varve.serve("jobs", () => "second");
    expect((await reply).text()).toBe("second");
  }));

test("duplicate, late and foreign replies are ignored", () =>
  scenario({}, async ({ varve }) => {
    const ids: string[] = [];
    void varve.serve("jobs", async (request) => {
      const partition = Number(request.header("varve.reply.partition"));
      const stray = [null, "unknown", ...ids].map((key) => ({ key, partition, value: "stray" }));
      ids.push(request.header("varve.request.id")!);
      await varve.send("jobs.replies", [...stray, { key: ids.at(-1)!, partition, value: `first ${request.text()}` }]);
      return "duplicate";
    });
    for (const value of ["a", "b"]) expect((await varve.request("jobs", { value })).text()).toBe(`first ${value}`);
  }));

test("a malformed request is rejected without running the handler", () =>
  scenario({}, async ({ varve, until, read }) => {
    const handled: string[] = [];
    await varve.serve("jobs", (request) => void handled.push(request.text()), { deadLetter: "malformed" }).ready();
    const headers = {
      "varve.request.id": "1",
      "varve.request.deadline": "999999999999999",
      "varve.reply.partition": "0",
    };
    await varve.send("jobs", [
      { value: "plain" },
      { value: "topic", headers: { ...headers, "varve.reply.partition": "jobs" } },
      { value: "partition", headers: { ...headers, "varve.reply.partition": "99" } },
      { value: "id", headers: { ...headers, "varve.request.id": "x".repeat(65) } },
      { value: "valid", headers },
    ]);
    await until(async () => (await read("malformed")).length === 4);
    expect(handled).toEqual(["valid"]);
  }));

test("a request ends on a missing topic, an abort, too many requests or a closing client", () =>
  scenario({}, async ({ cluster, varve }) => {
    await expect(varve.request("typo", { value: "a" })).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    const controller = new AbortController();
    const request = varve.request("jobs", { value: "a" }, { signal: controller.signal });
    await cluster.pass(1_000);
    controller.abort(new Error("stop"));
    await expect(request).rejects.toThrow("stop");
    const client = await cluster.connect();
    const pending = numbered(10_000).map((record) =>
      client.request("jobs", record).catch(({ message }: Error) => message),
    );
    await expect(client.request("jobs", { value: "more" })).rejects.toMatchObject({
      code: "THROTTLING_QUOTA_EXCEEDED",
    });
    await client.close();
    expect(new Set(await Promise.all(pending))).toEqual(new Set(["the connection to the cluster is closed"]));
  }));

test("a request works after the idle reply reader has closed", () =>
  scenario({}, async ({ cluster, varve }) => {
    void varve.serve("jobs", (request) => request.value);
    await varve.request("jobs", { value: "a" });
    await cluster.pass(61_000);
    expect((await varve.request("jobs", { value: "b" })).text()).toBe("b");
  }));
