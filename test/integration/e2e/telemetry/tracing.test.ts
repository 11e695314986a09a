// The spans of each SDK call, as OpenTelemetry's SDK exports them.

import { context, propagation, SpanKind, SpanStatusCode } from "@opentelemetry/api";
import { AlwaysOffSampler } from "@opentelemetry/sdk-trace-node";
import { defineQueue, topic, traceHeaders } from "@varve/client";
import { expect, test } from "vitest";
import { z } from "zod";
import { activeTraceId, inSpan, parentId, registerOpenTelemetry, scenario, traceId, traceparent } from "./fixture.ts";

const failed = (type: string) => ({ status: { code: SpanStatusCode.ERROR }, attributes: { "error.type": type } });

test("one trace spans an HTTP write, a pipeline and a job", () =>
  scenario(
    async ({ cluster, varve, until }) => {
      const spans = registerOpenTelemetry();
      void varve.pipeline({ id: "billing", topics: "orders" }, (order, tx) => tx.send("mail", { value: order.value }));
      void varve.work("mail", { group: "mailer" }, () => inSpan("smtp", () => {}));
      await inSpan("checkout", async () => {
        const headers = {};
        propagation.inject(context.active(), headers);
        const url = `${cluster.httpUrls[0]}/v1/topics/orders/records`;
        expect((await fetch(url, { method: "POST", headers, body: '{"value":"tea"}' })).status).toBe(200);
      });
      await until(() => spans.named("process mail").length);
      expect(spans.leaves()).toEqual(["checkout > process orders > send mail > process mail > smtp"]);
      expect(spans.traceIds()).toHaveLength(1);
    },
    { clock: "real", http: true },
  ));

test("a stored record continues the trace of its traceHeaders, also if it is sent in another trace", () =>
  scenario(async ({ varve, until }) => {
    expect(traceHeaders()).toEqual({});
    const spans = registerOpenTelemetry();
    expect(traceHeaders()).toEqual({});
    const mail = defineQueue("mail");
    const headers = await inSpan("checkout", traceHeaders);
    expect(headers).toEqual({ traceparent: expect.stringContaining(spans.traceIds()[0]!) });
    const record = await mail.encode("welcome", "ada", { headers, priority: 1 });
    void varve.queue(mail).work({ welcome() {} });
    await inSpan("relay", () => varve.transaction((tx) => tx.send("mail", record)));
    await until(() => spans.named("process mail").length);
    expect(spans.leaves()).toEqual(["checkout > process mail", "relay > transaction > send mail"]);
  }));

test("spans follow the messaging conventions, and hold no key or value", () =>
  scenario(async ({ varve, until }) => {
    const spans = registerOpenTelemetry();
    await varve.send("orders", { key: "secret", value: "secret", headers: { "varve.job.id": "order-7" } });
    void varve.run("orders", { group: "billing", from: "earliest" }, () => {});
    await until(() => spans.all().length === 2);
    const [send, process] = spans.all();
    const shared = {
      "messaging.system": "varve",
      "messaging.destination.name": "orders",
      "messaging.destination.partition.id": "0",
      "messaging.varve.offset": 0,
      "messaging.message.id": "order-7",
    };
    expect(send).toMatchObject({ name: "send orders", kind: SpanKind.PRODUCER });
    expect(send.attributes).toEqual({
      ...shared,
      "messaging.operation.name": "send",
      "messaging.operation.type": "send",
    });
    expect(process).toMatchObject({
      name: "process orders",
      kind: SpanKind.CONSUMER,
      links: [{ context: { spanId: send.spanContext().spanId } }],
      status: { code: SpanStatusCode.UNSET },
    });
    expect(process.attributes).toEqual({
      ...shared,
      "messaging.operation.name": "process",
      "messaging.operation.type": "process",
      "messaging.consumer.group.name": "billing",
      "messaging.varve.attempt": 1,
    });
  }));

test("baggage and tracestate reach the handler and its sends", () =>
  scenario(async ({ varve, until, read }) => {
    const spans = registerOpenTelemetry();
    const headers = { traceparent, tracestate: "vendor=7", baggage: "tenant=acme" };
    await context.with(propagation.extract(context.active(), headers), () => varve.send("orders", { value: "x" }));
    let tenant: string | undefined;
    void varve.work("orders", { group: "g" }, async () => {
      tenant = propagation.getActiveBaggage()?.getEntry("tenant")?.value;
      await varve.send("mail", { value: "x" });
    });
    await until(() => spans.named("process orders").length);
    const [mail] = await read("mail");
    expect([tenant, mail.header("baggage"), mail.header("tracestate")]).toEqual(["acme", "tenant=acme", "vendor=7"]);
  }));

test("the application's propagator chooses the headers", () =>
  scenario(async ({ varve, read }) => {
    const inject = (_: unknown, carrier: unknown, setter) => setter.set(carrier, "x-trace", "own");
    registerOpenTelemetry({}, { propagator: { inject, extract: (given: unknown) => given, fields: () => [] } });
    await varve.send("orders", { value: "x" });
    expect((await read("orders"))[0].toJSON().headers).toEqual([{ key: "x-trace", value: "own" }]);
  }));

test("records that share a batch keep their own traces, and so do their callbacks", () =>
  scenario(async ({ varve, read }) => {
    const spans = registerOpenTelemetry();
    const producer = varve.producer({ lingerMs: 50 });
    const inCallbacks: unknown[] = [];
    const post = () => producer.post("orders", { value: "x" }, () => inCallbacks.push(activeTraceId()));
    await inSpan("first", post);
    await inSpan("second", post);
    post();
    await producer.flush();
    expect(spans.leaves()).toEqual(["first > send orders", "second > send orders", "send orders"]);
    const ids = spans.named("send orders").map((span) => span.spanContext().traceId);
    expect((await read("orders")).map((record) => record.header("traceparent")!.slice(3, 35))).toEqual(ids);
    expect(inCallbacks).toEqual([ids[0], ids[1], undefined]);
  }));

test("a send that waits behind another's async validation keeps its own trace", () =>
  scenario(async ({ cluster, varve }) => {
    const spans = registerOpenTelemetry();
    const delayMs = z.number().refine((ms) => cluster.pass(ms).then(() => true));
    const send = (value: number) => varve.send(topic("orders", delayMs), { value });
    await Promise.all([inSpan("slow", () => send(500)), inSpan("fast", () => send(1))]);
    expect(spans.leaves()).toEqual(["fast > send orders", "slow > send orders"]);
  }));

test("a job that fails its schema has a failed span", () =>
  scenario(async ({ varve, until }) => {
    await varve.send("mail", { value: "not JSON" });
    const spans = registerOpenTelemetry();
    void varve.work(topic("mail", z.number()), { group: "g" }, () => {});
    await until(() => spans.all().length);
    expect(spans.all()).toMatchObject([{ name: "process mail", status: { code: SpanStatusCode.ERROR } }]);
  }));

test("a worker that starts inside a span does not leak it into handlers or callbacks", () =>
  scenario(async ({ varve, until }) => {
    await varve.send("orders", { value: "from before tracing" });
    const spans = registerOpenTelemetry();
    const inCallbacks: unknown[] = [];
    const onAssigned = () => void inCallbacks.push(activeTraceId());
    await inSpan("boot", () => {
      void varve.work("orders", { group: "queue" }, () => {});
      void varve.run("orders", { group: "run", from: "earliest", onAssigned }, () => {});
      void varve.pipeline({ id: "pipeline", topics: "orders" }, () => {});
    });
    await until(() => spans.all().length === 4);
    expect(spans.traceIds()).toHaveLength(4);
    expect(inCallbacks).toEqual([undefined]);
  }));

test("a header that the sender set is kept, and the record is not modified", () =>
  scenario(async ({ varve, read }) => {
    const spans = registerOpenTelemetry();
    await inSpan("relay", () => varve.send("orders", { value: "x", headers: { traceparent } }));
    await varve.send("orders", Object.freeze({ value: "x", headers: Object.freeze({ traceparent: "junk" }) }));
    expect((await read("orders")).map((record) => record.toJSON().headers)).toEqual([
      [{ key: "traceparent", value: traceparent }],
      [{ key: "traceparent", value: "junk" }],
    ]);
    expect(spans.leaves()).toEqual(["relay > send orders", "send orders"]);
    expect(spans.all()[0]).toMatchObject({ kind: SpanKind.CLIENT, links: [{ context: { spanId: parentId } }] });
  }));

test("a record with a malformed header starts a new trace", () =>
  scenario(async ({ varve, until }) => {
    const malformed = [
      "",
      null,
      "junk",
      traceparent.replace(traceId, "0".repeat(32)),
      new Uint8Array(20_000).fill(255),
    ];
    for (const value of malformed) await varve.send("orders", { value: "x", headers: { traceparent: value } });
    const spans = registerOpenTelemetry();
    void varve.work("orders", { group: "g" }, () => {});
    await until(() => spans.all().length === malformed.length);
    expect(spans.all().map((span) => [span.parentSpanContext, span.links])).toEqual(
      malformed.map(() => [undefined, []]),
    );
  }));

test("a consumed record can still be sent on as it is", () =>
  scenario(async ({ varve, read }) => {
    const spans = registerOpenTelemetry();
    await varve.send("orders", { value: "x" });
    await varve.send("mail", (await read("orders"))[0] as never);
    expect(spans.leaves()).toEqual(["send orders > send mail"]);
  }));

test("failed sends end their spans, and fail as they do without tracing", () =>
  scenario(async ({ varve }) => {
    const spans = registerOpenTelemetry();
    const unknown = { code: "UNKNOWN_TOPIC_OR_PARTITION" };
    const producer = varve.producer();
    await expect(varve.send("missing", { value: "x" })).rejects.toMatchObject(unknown);
    producer.post("missing", { value: "x" });
    await expect(producer.flush()).rejects.toMatchObject(unknown);
    expect(() => producer.post("orders", { value: 7 as never })).toThrow("value is number");
    await expect(varve.send("orders", { value: "x", headers: { n: 7 as never } })).rejects.toThrow('header "n"');
    await expect(varve.send("orders", null as never)).rejects.toThrow("the record is null");
    expect(spans.all()).toMatchObject([failed(unknown.code), failed(unknown.code), failed("INVALID_RECORD")]);
  }));

test("a job keeps its trace through retries, the dead-letter topic and a redrive", () =>
  scenario(async ({ varve, until, read }) => {
    const spans = registerOpenTelemetry();
    await varve.send("mail", { value: "x" }, { delayMs: 100 });
    let calls = 0;
    const inCallbacks: unknown[] = [];
    const onError = () => inCallbacks.push(activeTraceId());
    const options = { group: "mailer", retry: { attempts: 2, backoffMs: 10 }, deadLetter: "dead", onError };
    await varve
      .work("mail", options, () => {
        if (++calls <= 2) throw new RangeError("no mailbox");
      })
      .ready();
    await until(async () => (await read("dead")).length);
    await varve.admin.queues.redrive("mailer");
    await until(() => spans.named("process mail").length === 3);
    expect(spans.named("process mail")).toMatchObject([
      { ...failed("RangeError"), events: [{ name: "exception" }] },
      { attributes: { "messaging.varve.attempt": 2 }, status: { message: "no mailbox" } },
      { status: { code: SpanStatusCode.UNSET } },
    ]);
    expect(spans.traceIds()).toHaveLength(1);
    expect(inCallbacks).toEqual([...spans.traceIds(), ...spans.traceIds()]);
  }));

test("a handler that releases or rejects its job fails its span", () =>
  scenario(async ({ varve, until }) => {
    const spans = registerOpenTelemetry();
    await varve.send("mail", { value: "x" });
    void varve.work("mail", { group: "mailer" }, (job) =>
      job.deliveryCount === 1 ? job.release({ delayMs: 10 }) : job.reject(new RangeError("no mailbox")),
    );
    await until(() => spans.named("process mail").length === 2);
    expect(spans.named("process mail")).toMatchObject([
      { status: { code: SpanStatusCode.ERROR, message: "released by the worker" } },
      failed("RangeError"),
    ]);
  }));

test("a loop that rejects a typed job fails its span", () =>
  scenario(async ({ varve }) => {
    const spans = registerOpenTelemetry();
    const mail = topic("mail", z.number());
    await varve.send(mail, { value: 1 });
    for await (const job of varve.work(mail, { group: "mailer" })) {
      await varve.trace(job, () => job.reject(new RangeError("no mailbox")));
      break;
    }
    expect(spans.named("process mail")).toMatchObject([failed("RangeError")]);
  }));

test.each(["run", "pipeline"])("a dead letter of %s stays in its record's trace", (call) =>
  scenario(async ({ varve, until }) => {
    const spans = registerOpenTelemetry();
    await varve.send("orders", { value: "x" });
    const options = { from: "earliest", retry: { attempts: 2 }, deadLetter: "dead" } as const;
    const fail = () => Promise.reject(new Error("no stock"));
    await inSpan("boot", () => {
      if (call === "run") void varve.run("orders", { group: "g", ...options }, fail);
      else void varve.pipeline({ id: "g", topics: "orders", ...options }, fail);
    });
    await until(() => spans.named("send dead").length);
    expect(spans.leaves()).toEqual([
      "boot",
      "send orders > process orders",
      "send orders > process orders > send dead",
    ]);
  }),
);

test("a pipeline's staged output has the parent that was active at its send", () =>
  scenario(async ({ varve, until }) => {
    const spans = registerOpenTelemetry();
    await varve.send("orders", { value: "x" });
    void varve.pipeline({ id: "g", topics: "orders", retry: { attempts: 3 } }, (_, tx) =>
      inSpan("render", () => tx.send("mail", { value: "x" })),
    );
    await until(() => spans.named("send mail").length);
    expect(spans.leaves()).toEqual(["send orders > process orders > render > send mail"]);
  }));

test("transactions that wait for one id each keep their caller's trace", () =>
  scenario(async ({ varve }) => {
    const spans = registerOpenTelemetry();
    const commit = () => varve.transaction((tx) => tx.send("orders", { value: "x" }), { id: "one" });
    const abort = () => varve.transaction(() => Promise.reject(new TypeError("no")), { id: "one" });
    await Promise.allSettled([inSpan("a", commit), inSpan("b", commit), inSpan("c", abort)]);
    expect(spans.leaves()).toEqual([
      "a > transaction > send orders",
      "b > transaction > send orders",
      "c > transaction",
    ]);
    expect(spans.named("transaction")[2]).toMatchObject(failed("TypeError"));
  }));

test("a request's trace covers its server and the reply", () =>
  scenario(async ({ varve, until }) => {
    const spans = registerOpenTelemetry();
    void varve.serve("orders", () => Promise.reject(new RangeError("sold out")));
    await expect(varve.request("orders", { value: "tea" })).rejects.toThrow("sold out");
    await until(() => spans.all().length === 4);
    expect(spans.leaves()).toEqual(["request orders > send orders > process orders > send orders.replies"]);
    expect(spans.named("request orders")).toMatchObject([{ kind: SpanKind.CLIENT, ...failed("RemoteError") }]);
    expect(spans.named("process orders")).toMatchObject([failed("RangeError")]);
  }));

test("a loop continues a trace with varve.trace", () =>
  scenario(async ({ varve, read }) => {
    await varve.send("orders", { value: "x", headers: { traceparent } });
    const [record] = await read("orders");
    expect(await varve.trace(record, () => "without tracing")).toBe("without tracing");
    const spans = registerOpenTelemetry();
    expect(await varve.trace(record, activeTraceId, { group: "g" })).toBe(traceId);
    expect(spans.all()).toMatchObject([{ attributes: { "messaging.consumer.group.name": "g" } }]);
  }));

test('with "linked", a handler starts a trace that links to the sender', () =>
  scenario(async ({ cluster, varve, until }) => {
    await varve.send("orders", { value: "x", headers: { traceparent } });
    const spans = registerOpenTelemetry();
    void (await cluster.connect({ tracing: "linked" })).work("orders", { group: "g" }, () => {});
    await until(() => spans.all().length);
    expect(spans.all()).toMatchObject([{ parentSpanContext: undefined, links: [{ context: { traceId } }] }]);
    expect(spans.traceIds()).not.toContain(traceId);
  }));

test("tracing: false creates no span and no header", () =>
  scenario(async ({ cluster, until, read }) => {
    const spans = registerOpenTelemetry();
    const varve = await cluster.connect({ tracing: false });
    let calls = 0;
    await varve.transaction((tx) => tx.send("orders", { value: "x" }));
    void varve.work("orders", { group: "g" }, () => calls++);
    await until(() => calls);
    expect([spans.all(), (await read("orders"))[0].headers]).toEqual([[], []]);
    await expect(cluster.connect({ tracing: "yes" as never })).rejects.toThrow('expected true, false or "linked"');
  }));

test("a decision not to sample travels with the record", () =>
  scenario(async ({ varve, read }) => {
    registerOpenTelemetry({ sampler: new AlwaysOffSampler() });
    await varve.send("orders", { value: "x" });
    expect((await read("orders"))[0].header("traceparent")).toMatch(/^00-\w{32}-\w{16}-0[02]$/);
  }));

test.each(["onStart", "onEnd"])("a span processor that throws in %s fails no send or job", (hook) =>
  scenario(async ({ cluster, until }) => {
    const broken = () => {
      throw new Error("broken processor");
    };
    registerOpenTelemetry({ spanProcessors: [{ onStart() {}, onEnd() {}, [hook]: broken } as never] });
    const warnings: string[] = [];
    const varve = await cluster.connect({ onWarning: (message) => warnings.push(message) });
    let calls = 0;
    await varve.send("orders", [{ value: "x" }, { value: "y" }]);
    void varve.work("orders", { group: "g" }, () => calls++);
    await until(() => calls === 2);
    expect(warnings).toEqual([expect.stringContaining("broken processor")]);
  }),
);

test("a batch of jobs has one span, which links to each job's trace", () =>
  scenario(async ({ varve, until }) => {
    const spans = registerOpenTelemetry();
    for (const value of ["a", "b"]) await varve.send("mail", { value });
    void varve.workBatches("mail", { group: "mailer", onError() {} }, () => Promise.reject(new RangeError("full")));
    await until(() => spans.named("process mail").length);
    const [batch] = spans.named("process mail");
    expect(batch).toMatchObject(failed("RangeError"));
    expect(batch.attributes["messaging.batch.message_count"]).toBe(2);
    expect(batch.links.map((link) => link.context.traceId)).toEqual(
      spans.named("send mail").map((span) => span.spanContext().traceId),
    );
  }));

test("each attempt at a step has a span below that of its delivery, and a stored step has none", () =>
  scenario(async ({ varve, until }) => {
    const spans = registerOpenTelemetry();
    const queue = varve.queue("pay", { steps: true, retry: { backoffMs: 100 } });
    const charge = ({ attempt }) => inSpan("bank", () => (attempt === 1 ? Promise.reject(new RangeError("busy")) : 1));
    void queue.work(
      { order: (job) => job.step("charge", charge).then(() => job.sleep("pack", 100)) },
      { onError() {} },
    );
    await (await inSpan("checkout", () => queue.add("order"))).result();
    await until(() => spans.named("process pay").length === 3);
    const delivery = "checkout > send pay > process pay";
    expect(spans.leaves()).toEqual([delivery, `${delivery} > step pay > bank`, `${delivery} > step pay > bank`]);
    expect(spans.named("step pay")).toMatchObject([
      failed("RangeError"),
      { status: { code: SpanStatusCode.UNSET }, attributes: { "varve.step.name": "charge", "varve.step.attempt": 2 } },
    ]);
    expect(spans.named("process pay").map(({ status }) => status.code)).not.toContain(SpanStatusCode.ERROR);
  }));
