// What `varve replay run --to-url` prints when a real endpoint fails.

import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { connect } from "@varve/client";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { specOf } from "../src/commands/replay/spec.ts";
import { tree } from "../src/commands/tree.ts";
import { defaultOf } from "../src/definition/flags.ts";
import { directory, server, varve, watch } from "./in-process.ts";

const token = "Zx81kQpL0aVb7TnM4cWy2RdE";
const command = ["replay", "run", "orders", "--yes", "--state-dir", join(directory, "replays"), "--to-url"];

beforeAll(async () => {
  await using client = await connect(server.address);
  await client.admin.createTopic({ name: "orders", partitions: 1 });
  await client.send("orders", { value: "1" });
});

/** Starts an endpoint for one test, and returns its URL. */
async function serve(listener: RequestListener): Promise<string> {
  const endpoint = createServer(listener).listen(0, "127.0.0.1");
  await once(endpoint, "listening");
  onTestFinished(() => void endpoint.close());
  return `http://127.0.0.1:${(endpoint.address() as AddressInfo).port}/services/T0/${token}`;
}

test("without --http-attempts, the library chooses the attempts", async () => {
  const { flags } = tree.find(({ path }) => path.join(" ") === "replay run")!;
  const defaults = Object.fromEntries(Object.entries(flags).map(([name, flag]) => [name, defaultOf(flag)]));
  const invocation = {
    args: ["orders"],
    flags: { ...defaults, "to-url": "http://127.0.0.1/" },
    environment: new Map(),
  };
  expect((await specOf(invocation as never)).to).toMatchObject({ attempts: undefined });
});

test("the last attempt's error names the flag, and the advice says that another query starts over", async () => {
  const url = await serve((_, response) => response.writeHead(429).end("slow down"));
  const { code, err } = await varve(...command, url, "--http-attempts", "2");
  expect(code).toBe(6);
  expect(err).toContain("status 429 (attempt 2); --http-attempts allows more; the response says: slow down\n");
  expect(err).toContain("Another URL, even in its query only");
});

test("the advice names --skip-rejected, which sets the record aside", async () => {
  const url = await serve((_, response) => response.writeHead(409).end());
  expect(await varve(...command, url)).toMatchObject({ code: 6, err: expect.stringContaining("--skip-rejected") });
  expect(await varve(...command, url, "--skip-rejected", "1", "--http-concurrency", "2")).toMatchObject({
    code: 0,
    out: expect.stringContaining("1 set aside"),
    err: expect.stringContaining("offset 0 of orders-0 (status 409)"),
  });
});

test("a long wait is explained, also with --quiet", async () => {
  const url = await serve((_, response) => response.writeHead(429, { "retry-after": "300" }).end());
  const running = watch(...command, url, "--quiet");
  await expect
    .poll(() => running.err, { timeout: 10_000 })
    .toMatch(/^varve: warning: POST .*Zx81… failed: status 429 .*waiting 5 minutes/);
  await running.interrupt().catch(() => {});
});

test("no output shows a token in the path", async () => {
  let status = 404;
  const url = await serve((request, response) => response.writeHead(status).end(`Cannot POST ${request.url}`));
  const failed = await varve(...command, url);
  expect(failed.err).toContain("Cannot POST /services/T0/Zx81…");
  status = 200;
  for (const { out, err } of [
    failed,
    await varve(...command.toSpliced(3, 1), url),
    await varve(...command, url),
    await varve(...command, url, "--format", "json"),
    await varve(...command.with(1, "plan").toSpliced(3, 1), url, "--format", "json"),
  ]) {
    expect(out + err).toContain("/services/T0/Zx81…");
    expect(out + err).not.toContain(token);
  }
});

test("a header that is not sent as given has a warning", async () => {
  const url = await serve((_, response) => response.end());
  const headers = ["Host: hooks.test", "X-Tag: a", "x-tag: b"].flatMap((header) => ["--http-header", header]);
  const { code, err } = await varve(...command, url, "--quiet", ...headers);
  expect(code).toBe(0);
  expect(err).toContain("--http-header repeats x-tag");
  expect(err).toContain("controls the header host");
});

test("https to a plain HTTP port names the cause", async () => {
  const url = await serve((_, response) => response.end());
  const { err } = await varve(...command, url.replace("http:", "https:"), "--http-attempts", "1");
  expect(err).toContain("failed: the server does not use TLS on this port; should the URL start with http:?");
});
