// The console's static files, compiled from the sources. packages/gateways/console/test/system runs them in a browser.

import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";

const cluster = await startCluster({
  brokers: 1,
  http: true,
  superUser: { username: "admin", password: "admin-secret" },
});
afterAll(() => cluster[Symbol.asyncDispose]());
const get = (file: string, headers = {}) => fetch(`${cluster.httpUrls[0]}/${file}`, { headers });

test("the page and the files that it names need no login, and are at most 250 KB gzipped", async () => {
  const files = [...(await (await get("")).text()).matchAll(/(?:src|href)="(.*?)"/g)].map((match) => match[1]!);
  expect(files).toEqual(["icon.svg", "console.css", "console.js"]);
  let bytes = 0;
  for (const { status, headers } of await Promise.all(["", ...files].map((file) => get(file)))) {
    expect([status, headers.get("content-encoding")]).toEqual([200, "gzip"]);
    expect(headers.get("content-security-policy")).toMatch(/^default-src 'none'; script-src 'self'; style-src 'self';/);
    bytes += Number(headers.get("content-length"));
  }
  expect(bytes).toBeLessThan(250_000);
});

test("an unchanged file is not sent again", async () => {
  const etag = (await get("console.js")).headers.get("etag");
  expect((await get("console.js", { "if-none-match": etag })).status).toBe(304);
  expect((await get("console.css", { "if-none-match": etag })).status).toBe(200);
});

test.each(["identity", "gzip;q=0"])("a client that accepts %s gets plain text", async (encoding) => {
  const response = await get("", { "accept-encoding": encoding });
  expect(response.headers.get("content-encoding")).toBeNull();
  expect(await response.text()).toContain("<title>Varve</title>");
});
