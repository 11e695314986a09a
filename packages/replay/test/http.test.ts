// An HTTP target that throttles, fails or moves, and what the replay tells its caller.

import { expect, test } from "vitest";
import { planReplay } from "../src/index.ts";
import { defaultSpec, onStage, orders, type Stage } from "./stage.ts";

const url = "http://127.0.0.1/orders?token=query-secret";

/** Runs `body` with a topic of three records. */
function withOrders(body: (stage: Stage) => Promise<void>): Promise<void> {
  return onStage(async (stage) => {
    await stage.create("orders", orders(3), { partitions: 1 });
    await body(stage);
  });
}

test.for([429, 503])("a replay outlasts a minute of status %i by default", (status) =>
  withOrders(async ({ varve, ports, replay }) => {
    const { clock } = varve.raw.ports;
    const untilMs = clock.monotonicMs() + 60_000;
    ports.fetch = async () => new Response(null, { status: clock.monotonicMs() < untilMs ? status : 200 });
    expect(await replay({ to: { url } })).toMatchObject({ written: 3 });
  }),
);

test.for([
  { status: 429, attempts: undefined, expected: 9 },
  { status: 429, attempts: undefined, retryAfter: "300", expected: 5 },
  { status: 429, attempts: 5, expected: 5 },
  { status: 503, attempts: 12, expected: 12 },
  { status: 500, attempts: undefined, expected: 5 },
])("a replay gives up, and names the option for more attempts: %o", ({ status, attempts, retryAfter, expected }) =>
  withOrders(async ({ ports, replay }) => {
    ports.fetch = async () => new Response(null, { status, headers: retryAfter ? { "retry-after": retryAfter } : {} });
    await expect(replay({ to: { url, attempts } })).rejects.toMatchObject({
      kind: "rejected",
      message: expect.stringContaining(`status ${status} (attempt ${expected}); the option \`attempts\` allows more`),
    });
  }),
);

test("a long wait is reported with its cause, and a short one is not", () =>
  withOrders(async ({ ports, replay }) => {
    const retryAfters = ["1", "300"];
    ports.fetch = async () =>
      new Response(
        null,
        retryAfters.length > 0 ? { status: 429, headers: { "retry-after": retryAfters.shift()! } } : {},
      );
    const waits: string[] = [];
    await replay({ to: { url, concurrency: 1 } }, { onWait: (message) => waits.push(message) });
    expect(waits).toEqual([
      "POST http://127.0.0.1/orders failed: status 429 (attempt 2); waiting 5 minutes because of Retry-After",
    ]);
  }));

const bytesOf = (text: string) => new TextEncoder().encode(text);

test.for<{ name: string; body: () => string | ReadableStream; shown: string }>([
  { name: "escaped", body: () => '{\n "error": "\u001b[2J\u202e"}', shown: '{ "error": "\\u001b[2J\\u202e"}' },
  {
    name: "without the request's credentials",
    body: () => "Cannot POST /orders?token=query-secret: query-secret, header-secret",
    shown: "Cannot POST /orders…: …, …",
  },
  {
    name: "of an endless body",
    body: () => new ReadableStream({ pull: (stream) => stream.enqueue(bytesOf("x".repeat(1_000))) }),
    shown: `${"x".repeat(300)}…`,
  },
  {
    name: "of a stalled body",
    body: () => new ReadableStream({ start: (stream) => stream.enqueue(bytesOf("half")) }),
    shown: "half",
  },
])("an error has the start of the response, $name", ({ body, shown }) =>
  withOrders(async ({ ports, replay }) => {
    ports.fetch = async () => new Response(body(), { status: 422 });
    await expect(replay({ to: { url, headers: { authorization: "Bearer header-secret" } } })).rejects.toMatchObject({
      message: `stopped at offset 0 of orders-0: POST http://127.0.0.1/orders failed: status 422 (attempt 1); the response says: ${shown}`,
    });
  }),
);

test.for([
  ["/orders/?token=query-secret", "http://127.0.0.1/orders/"],
  ["https://ada:secret@hooks.test/new#secret", "https://hooks.test/new"],
])("an error names the target of a redirect to %s", ([location, shown]) =>
  withOrders(async ({ ports, replay }) => {
    ports.fetch = async () => new Response(null, { status: 308, headers: { location } });
    const { message } = await replay({ to: { url } }).catch((error) => error);
    expect(message.split("; ").at(-1)).toBe(`it redirects to ${shown}`);
  }),
);

test("a plan warns of an unfinished replay with another query, which a renamed checkpoint continues", () =>
  withOrders(async ({ varve, ports, replay }) => {
    const accepted: string[] = [];
    ports.fetch = async (target, request) => {
      const offset = new Headers(request!.headers).get("varve-offset")!;
      if (String(target) === url && offset === "2") return new Response(null, { status: 401 });
      accepted.push(offset);
      return new Response();
    };
    const planFor = (url: string) => planReplay(varve, { ...defaultSpec, to: { url } }, { ports });
    await expect(replay({ to: { url } })).rejects.toThrow("status 401");
    expect((await planFor("http://127.0.0.1/refunds")).warnings).toEqual([]);

    const renewedUrl = "http://127.0.0.1/orders?token=renewed";
    const [old, renewed] = [await planFor(url), await planFor(renewedUrl)];
    expect(renewed.warnings).toEqual([
      expect.stringMatching(`unfinished \\(${old.checkpoint}\\).*orders-0 from offset 2.*to ${renewed.checkpoint}`),
    ]);
    ports.directories.add(renewed.checkpoint!);
    ports.files.set(`${renewed.checkpoint}/checkpoint`, ports.files.get(`${old.checkpoint}/checkpoint`)!);
    ports.directories.delete(old.checkpoint!);
    expect(await replay({ to: { url: renewedUrl } })).toMatchObject({ written: 3, warnings: [] });
    expect(accepted).toEqual(["0", "1", "2"]);
  }));

test("a plan warns of each header that the HTTP client does not send as given", () =>
  withOrders(async ({ varve, ports }) => {
    const warningsOf = async (headers: Record<string, string>) =>
      (await planReplay(varve, { ...defaultSpec, to: { url, headers } }, { ports })).warnings;
    for (const name of ["Host", "Sec-Fetch-Mode", "Content-Length", "Connection", "Expect", "Transfer-Encoding"])
      expect(await warningsOf({ [name]: "x" })).toEqual([expect.stringContaining(`header ${name.toLowerCase()},`)]);
    expect(await warningsOf({ host: "127.0.0.1", connection: "close", "user-agent": "x" })).toEqual([]);
  }));
