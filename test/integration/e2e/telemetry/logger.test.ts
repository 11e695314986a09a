// The `logger` option of `connect`.

import { Console } from "node:console";
import { PassThrough } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { pino } from "pino";
import { expect, onTestFinished, test, vi } from "vitest";
import { activeTraceId, inSpan, registerOpenTelemetry, scenario, traceId, traceparent } from "./fixture.ts";

/** Takes the message first, as winston does. */
function recorder() {
  const lines: Record<string, unknown>[] = [];
  const at = (level: string) => (message: string, fields: object) =>
    lines.push({ level, message, ...fields, traceId: activeTraceId() });
  const logger = { info: at("info"), warn: at("warn"), error: at("error") };
  const of = (event: string) => lines.filter((line) => line.event === event);
  return { logger, lines, of };
}

function processWarnings() {
  const spy = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.filter(([, name]) => name === "VarveWarning").map(([message]) => message);
}

test("pino gets fields and a message, in place of a process warning", () =>
  scenario(async ({ cluster }) => {
    const warnings = processWarnings();
    const lines: unknown[] = [];
    const logger = pino({}, { write: (line) => lines.push(JSON.parse(line)) }).child({ app: "shop" });
    (await cluster.connect({ logger })).producer({ linger: 5 } as never);
    await nextTurn();
    expect(lines).toMatchObject([
      { level: 30, event: "client.connected", msg: "connected" },
      { level: 40, app: "shop", event: "option.ignored", msg: expect.stringContaining('unknown option "linger"') },
    ]);
    expect(warnings()).toEqual([]);
  }));

test("a console gets the message first", () =>
  scenario(async ({ cluster }) => {
    const output = new PassThrough({ encoding: "utf8" });
    await cluster.connect({ logger: new Console(output) });
    expect(output.read()).toMatch(/^connected \{\s+event: 'client.connected'/);
  }));

test("a run logs its lifetime, each failed attempt and its dead letters, without secrets or payloads", () =>
  scenario(
    async ({ cluster, until, read }) => {
      const { logger, lines, of } = recorder();
      const varve = await cluster.connect({ logger });
      await varve.send("orders", { key: "secret", value: "secret", headers: { token: "secret" } });
      const options = { group: "billing", from: "earliest", retry: { attempts: 2 }, deadLetter: "dead" } as const;
      const error = Object.assign(new Error("no stock"), { request: { authorization: "secret" } });
      const run = varve.run("orders", options, () => Promise.reject(error));
      await until(async () => of("record.dead-lettered").length && (await read("dead")).length);
      run.close();
      await run;
      await until(() => of("consumer.stopped").length);
      const position = { group: "billing", topic: "orders", partition: 0, offset: 0 };
      expect(lines.filter(({ event }) => event !== "consumer.started")).toMatchObject([
        { event: "client.connected" },
        { level: "info", event: "partitions.assigned", group: "billing", partitions: ["orders-0"] },
        { level: "warn", event: "handler.failed", ...position, attempt: 1, error: expect.stringContaining("no stock") },
        { event: "handler.failed", attempt: 2 },
        { level: "warn", event: "record.dead-lettered", ...position, deadLetterTopic: "dead" },
        { event: "partitions.revoked" },
        { level: "info", event: "consumer.stopped" },
      ]);
      expect(of("consumer.started")).toHaveLength(1);
      expect(JSON.stringify(lines)).not.toContain("secret");
    },
    { superUser: { username: "admin", password: "secret-password" } },
  ));

test("a failed job is logged in its own trace, and other events in none", () =>
  scenario(async ({ cluster, until }) => {
    registerOpenTelemetry();
    const { logger, of } = recorder();
    const varve = await cluster.connect({ logger });
    await varve.send("mail", { value: "x", headers: { traceparent } });
    await inSpan("boot", () => void varve.work("mail", { group: "mailer" }, () => Promise.reject(new Error("no"))));
    await until(() => of("handler.failed").length && of("worker.started").length);
    expect(of("handler.failed")[0]).toMatchObject({ group: "mailer", topic: "mail", attempt: 1, traceId });
    expect(of("worker.started")).toMatchObject([{ group: "mailer", traceId: undefined }]);
  }));

test("a worker that cannot start, an outage and a long wait are logged", () =>
  scenario(async ({ cluster, until }) => {
    const { logger, of } = recorder();
    const warnings: string[] = [];
    const varve = await cluster.connect({ logger, onWarning: (message) => warnings.push(message) });
    await varve.work("missing", { group: "g" }, () => {}).catch(() => {});
    await varve.send("orders", { value: "x" });
    cluster.kill(1);
    const sent = varve.send("orders", { value: "y" });
    await until(() => of("waiting").length);
    await cluster.restart(1);
    await sent;
    expect(of("worker.failed")).toMatchObject([{ level: "error", group: "g", code: "UNKNOWN_TOPIC_OR_PARTITION" }]);
    expect(of("broker.unreachable")).toMatchObject([{ level: "warn", address: expect.any(String) }]);
    expect(of("waiting").map(({ message }) => message)).toEqual(warnings);
  }));

test.each([
  ["throws", () => JSON.parse("disk full")],
  ["rejects", async () => JSON.parse("disk full")],
])("a logger that %s breaks nothing, and its warnings become process warnings", (_, log) =>
  scenario(async ({ cluster, until }) => {
    const warnings = processWarnings();
    const varve = await cluster.connect({ logger: { info: log, warn: log, error: log } });
    await varve.send("orders", { value: "x" }, { timeout: 5 } as never);
    let calls = 0;
    void varve.run("orders", { group: "g", from: "earliest" }, () => calls++);
    await until(() => calls);
    await vi.waitFor(() => expect(warnings()).toEqual([expect.stringMatching(/"timeout" .* \(the logger failed: /)]));
  }),
);

test.each([
  [true, "logger is true"],
  [null, "logger is null"],
  [pino, "logger is a function"],
  [{ warn() {}, error() {} }, "logger lacks info"],
])("connect rejects the logger %s", (logger, message) =>
  scenario(({ cluster }) => expect(cluster.connect({ logger } as never)).rejects.toThrow(message)),
);
