// File, handler and HTTP targets, and pacing.

import { expect, test } from "vitest";
import type { Handler, ReplayProgress } from "../src/index.ts";
import { onStage, orders } from "./stage.ts";

test("a file with content that the replay did not write is left alone", () =>
  onStage(async ({ ports, create, replay, interrupt }) => {
    await create("orders", orders(20));
    const file = { bytes: Buffer.from("mine\n"), synced: Buffer.alloc(0) };
    ports.files.set("out/orders", file);
    await expect(replay({ to: { file: "orders" } })).rejects.toMatchObject({ kind: "exists" });
    expect(String(file.bytes)).toBe("mine\n");
    const to = { file: "orders", overwrite: true };
    await interrupt({ to });
    const written = String(file.bytes);
    for (const edited of [`${written}mine\n`, written.slice(1), written.toUpperCase()]) {
      file.bytes = Buffer.from(edited);
      await expect(replay({ to })).rejects.toThrow("has changed");
      expect(String(file.bytes)).toBe(edited);
    }
  }));

test("a handler that throws resumes at the record that failed", () =>
  onStage(async ({ create, replay }) => {
    await create("orders", orders(6), { partitions: 1 });
    const seen: number[] = [];
    const handler: Handler = ({ offset }) => {
      if (seen.push(offset) === 3) throw new Error("database is down");
    };
    const spec = { to: { handler, name: "billing" }, until: { offset: 5 } };
    await expect(replay(spec)).rejects.toThrow("offset 2 of orders-0: handler billing failed: database is down");
    expect(await replay(spec)).toMatchObject({ written: 5, plan: { guarantee: "at least once" } });
    expect(seen).toEqual([0, 1, 2, 2, 3, 4]);
  }));

test("original timing merges partitions by timestamp, across fetches", () =>
  onStage(async ({ varve, create, replay }) => {
    const { clock } = varve.raw.ports;
    const startMs = clock.wallMs() - 100_000;
    const seconds = [0, 1, 2, 10, 11, 30, 31, 50];
    await create(
      "orders",
      seconds.map((second) => ({
        partition: second % 2,
        timestamp: startMs + second * 1000,
        value: "x".repeat(600_000),
      })),
    );
    const times: number[] = [];
    await replay({ speed: 10, to: { name: "timer", handler: () => times.push(clock.monotonicMs()) } });
    expect(times.map((time) => Math.round((time - times[0]!) / 100))).toEqual(seconds);
  }));

test("a rate cap spreads records out, and progress estimates the time left", () =>
  onStage(async ({ varve, create, replay }) => {
    await create("orders", orders(1_000));
    const { clock } = varve.raw.ports;
    const startMs = clock.monotonicMs();
    const reports: ReplayProgress[] = [];
    await replay({ rate: 500, to: { output() {} } }, { onProgress: (progress) => reports.push(progress) });
    expect(clock.monotonicMs() - startMs).toBeCloseTo(2_000, -2);
    expect(reports.find(({ remaining }) => remaining <= 500)!.timeLeftMs).toBeCloseTo(1_000, -2);
  }));

const url = "http://127.0.0.1/orders?token=secret";

test("HTTP retries timeouts, 429 and 5xx, and stops at other statuses or the last attempt", () =>
  onStage(async ({ varve, ports, create, replay }) => {
    await create("orders", orders(2), { partitions: 1 });
    const statuses = [429, "stall", 200, 400, 302, 503, 503, 503, 204];
    const requests: { offset: string | null; atMs: number }[] = [];
    ports.fetch = async (_url, { headers, signal } = {}) => {
      requests.push({ offset: new Headers(headers).get("varve-offset"), atMs: varve.raw.ports.clock.monotonicMs() });
      const status = statuses.shift();
      if (typeof status === "number") return new Response(null, { status, headers: { "retry-after": "2" } });
      return new Promise((_, reject) => signal!.addEventListener("abort", () => reject(signal!.reason)));
    };
    const spec = { to: { url, attempts: 3, timeoutMs: 500, concurrency: 1 } };
    for (const failure of ["400 (attempt 1)", "302 (attempt 1)", "503 (attempt 3)"]) {
      await expect(replay(spec)).rejects.toThrow(
        `offset 1 of orders-0: POST http://127.0.0.1/orders failed: status ${failure}`,
      );
    }
    await replay(spec);
    expect(requests.map(({ offset }) => offset).join("")).toBe("000111111");
    expect(requests[1]!.atMs - requests[0]!.atMs).toBeCloseTo(2_000, -2);
  }));

test("record keys and headers cannot set HTTP headers, and credentials are not checkpointed", () =>
  onStage(async ({ ports, create, replay }) => {
    await create("orders", [{ key: "é\r\nx: y", value: null, headers: { authorization: "other", "a b": "\n" } }]);
    let sent = {};
    ports.fetch = async (_url, request) => {
      sent = Object.fromEntries(new Headers(request!.headers));
      return new Response();
    };
    await replay({ to: { url, headers: { Authorization: "secret" } } });
    expect(sent).toMatchObject({
      authorization: "secret",
      "varve-key": "%C3%A9%0D%0Ax%3A%20y",
      "varve-tombstone": "true",
      "varve-header-authorization": "other",
      "varve-header-a%20b": "%0A",
    });
    expect([...ports.files].map(([path, { bytes }]) => path + bytes).join()).not.toContain("secret");
  }));

test.for([
  { readsSignal: true, expected: [0, 1, 1, 2] },
  { readsSignal: false, expected: [0, 1, 2] },
])(
  "a handler that returns after an abort repeats its record only if it read the signal: %o",
  ({ readsSignal, expected }) =>
    onStage(async ({ create, replay }) => {
      await create("orders", orders(3), { partitions: 1 });
      const stop = new AbortController();
      const seen: number[] = [];
      const handler: Handler = ({ offset }, context) => {
        if (seen.push(offset) !== 2) return;
        stop.abort(new Error("deploy"));
        if (readsSignal) expect(context.signal.aborted).toBe(true);
      };
      const spec = { to: { handler, name: "billing" } };
      await expect(replay(spec, { signal: stop.signal })).rejects.toThrow("deploy");
      await replay(spec);
      expect(seen).toEqual(expected);
    }),
);
