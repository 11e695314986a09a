// The HTTP gateway behind a real nginx: with its defaults, and with deploy/nginx.conf.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect, type Varve } from "@varve/client";
import { startCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { startBrowser } from "../../../../../test/support/clients/browser.ts";
import { admin, SecureCluster } from "../../../../../test/support/security/secure-cluster.ts";
import { freePorts, startNginx } from "./nginx.ts";

const [gatewayPort, plainPort, securePort, keepAlivePort, shippedPort, sitePort] = await freePorts(6);
const otherSite = `http://localhost:${sitePort}`;

const secureUrl = `https://127.0.0.1:${gatewayPort}`;
const shipped = `https://127.0.0.1:${shippedPort}/varve`;
const setups = [
  { name: "nginx's defaults", url: `http://127.0.0.1:${plainPort}/varve`, node: "plain" } as const,
  { name: "nginx's defaults before TLS", url: `http://127.0.0.1:${securePort}/varve`, node: "secure" } as const,
  { name: "deploy/nginx.conf", url: shipped, node: "secure" } as const,
].map((setup, id) => ({ ...setup, id }));
const openDefault = await startBrowser(setups[0]!.url);
const openShipped = await startBrowser(shipped);

const started = new AsyncDisposableStack();
/** Of a node without TLS that trusts no proxy, and of one with TLS that trusts nginx. */
let clients: { readonly plain: Varve; readonly secure: Varve };
let secure: SecureCluster;
beforeAll(async () => {
  const plain = started.use(await startCluster({ brokers: 1, http: true, superUser: admin }));
  const settings = {
    "gateway.listener": `127.0.0.1:${gatewayPort}`,
    "gateway.trusted.proxies": "127.0.0.1",
    "gateway.allowed.origins": otherSite,
  };
  secure = started.use(await SecureCluster.start({ settings }));
  const { authority, directory } = secure.pki;
  const tls = { ca: authority.cert };
  clients = {
    plain: await plain.connect(),
    secure: started.use(await connect(secure.bootstrap, { tls, auth: admin })),
  };
  const shippedConfig = readFileSync(new URL("../../../../../deploy/nginx.conf", import.meta.url), "utf8")
    .replaceAll("127.0.0.1:8080", `127.0.0.1:${gatewayPort}`)
    .replace("listen 443", `listen 127.0.0.1:${shippedPort}`)
    .replaceAll("/etc/nginx/tls/varve", join(directory, "node-1"))
    .replace("/etc/varve/tls/ca.crt", authority.certFile);
  const nginx = await startNginx(`
    server { listen 127.0.0.1:${plainPort}; location /varve/ { proxy_pass ${plain.httpUrls[0]}/; } }
    server { listen 127.0.0.1:${securePort}; location /varve/ { proxy_pass ${secureUrl}/; } }
    upstream pooled { server ${new URL(plain.httpUrls[0]!).host}; keepalive 8; }
    server {
      listen 127.0.0.1:${keepAlivePort};
      location / { proxy_pass http://pooled; proxy_http_version 1.1; proxy_set_header Connection ""; }
    }
    ${shippedConfig}`);
  started.use(nginx);
});
afterAll(() => started.disposeAsync());

const common = () => ["--silent", "--noproxy", "*", "--cacert", secure.pki.authority.certFile];
const asAdmin = ["-u", `${admin.username}:${admin.password}`];

async function curl(...args: readonly string[]) {
  const { stdout, stderr } = await promisify(execFile)(
    "curl",
    [...common(), "-w", "%{stderr}%{http_code} %header{location}", ...args],
    {
      maxBuffer: 100_000_000,
    },
  );
  const [status, location] = stderr.split(" ");
  return { status: Number(status), location, text: stdout };
}

/** Resolves at the first bytes of the body. */
async function download(url: string) {
  const child = spawn("curl", [...common(), ...asAdmin, "--no-buffer", url], { stdio: ["ignore", "pipe", "ignore"] });
  onTestFinished(() => void child.kill());
  const exited = once(child, "close").then(([code]) => code);
  await once(child.stdout, "readable");
  return { body: child.stdout, exited };
}

async function addUser({ admin: { security } }: Varve, user: string, topic: string, host = "*"): Promise<string[]> {
  await security.createUser(user, "first-password");
  await security.createAcls([
    { principal: `User:${user}`, operation: "read", resourceType: "topic", resourceName: topic, host },
  ]);
  return ["-u", `${user}:first-password`];
}

test.for(setups)("with $name, an export is whole or fails", async ({ url, node, id }) => {
  const varve = clients[node];
  const topic = `export-${id}`;
  await varve.admin.createTopic({ name: topic, partitions: 1 });
  for (let at = 0; at < 12; at += 1) await varve.send(topic, Array(50).fill({ value: "x".repeat(10_000) }));
  const records = `${url}/v1/topics/${topic}/records?format=jsonl`;
  expect((await curl(...asAdmin, records)).text.split("\n")).toHaveLength(601);

  // nginx reads ahead of its client, so only a quota keeps the export going until the topic is gone.
  await varve.admin.security.setQuota(admin.username, { consumer_byte_rate: 500_000 });
  onTestFinished(() => varve.admin.security.setQuota(admin.username, { consumer_byte_rate: 1e12 }));
  const { body, exited } = await download(records);
  await varve.admin.deleteTopic(topic);
  body.resume();
  // "Transfer closed with outstanding read data remaining".
  expect(await exited).toBe(18);
});

test.for(setups)("with $name, a single event is not held back", async ({ url, node, id }) => {
  const varve = clients[node];
  const topic = `events-${id}`;
  await varve.admin.createTopic({ name: topic, partitions: 1 });
  const { body } = await download(`${url}/v1/stream?topic=${topic}`);
  await varve.send(topic, { value: "first" });
  let events = "";
  body.on("data", (text) => {
    events += text;
  });
  await expect.poll(() => events, { timeout: 30_000 }).toContain('"value":"first"');
});

test.for(setups)("with $name, the OpenAPI description points below the prefix", async ({ url }) => {
  const { servers } = JSON.parse((await curl(`${url}/v1/openapi.json`)).text);
  expect(new URL(servers[0].url, `${url}/v1/openapi.json`).href).toBe(`${url}/`);
});

test.for([
  { ...setups[0]!, open: openDefault },
  { ...setups[2]!, open: openShipped },
])("with $name, the console logs in and follows a topic", async ({ node, open }) => {
  const varve = clients[node];
  await varve.admin.createTopic({ name: "console", partitions: 1 });
  const screen = await open("/topics/console", /401/);
  await screen.fill({ "User name": admin.username, Password: admin.password });
  await screen.click("Log in");
  await screen.sees(/^Live$/);
  await varve.send("console", { value: "through the proxy" });
  await screen.sees("through the proxy");
});

test("Location, a large body, a long URL and a name with a slash survive the prefix", async () => {
  const { location } = await curl(...asAdmin, `${shipped}/v1/topics`, "-d", '{"name":"large","partitions":1}');
  expect(location).toBe("/varve/v1/topics/large");
  secure.pki.write("large.json", JSON.stringify(Array(14).fill({ value: "x".repeat(500_000) })));
  const records = `${shipped}/v1/topics/large/records`;
  expect(
    (await curl(...asAdmin, records, "--data-binary", `@${join(secure.pki.directory, "large.json")}`)).status,
  ).toBe(200);
  expect((await curl(...asAdmin, `${records}?limit=1&filter=${"%20".repeat(8_000)}`)).status).toBe(200);
  expect(JSON.parse((await curl(...asAdmin, `${shipped}/v1/groups/a%2Fb`)).text).code).toBe("GROUP_ID_NOT_FOUND");
  expect(await curl(shipped)).toMatchObject({ status: 308, location: `${shipped}/` });
});

test("ACLs and the audit log see each client's address, also on a reused connection", async () => {
  await clients.secure.admin.createTopic({ name: "office", partitions: 1 });
  const login = await addUser(clients.secure, "dana", "office", "127.0.0.2");
  const readFrom = async (address: string, ...args: readonly string[]) =>
    (await curl(...login, "--interface", address, ...args, `${shipped}/v1/topics/office/records`)).status;
  expect([await readFrom("127.0.0.2"), await readFrom("127.0.0.3"), await readFrom("127.0.0.2")]).toEqual([
    200, 403, 200,
  ]);
  expect(await readFrom("127.0.0.3", "-H", "x-forwarded-for: 127.0.0.2")).toBe(403);
  const direct = [
    "--interface",
    "127.0.0.3",
    "-H",
    "x-forwarded-for: 127.0.0.2",
    `${secureUrl}/v1/topics/office/records`,
  ];
  expect((await curl(...login, ...direct)).status).toBe(403);
  await expect.poll(() => secure.nodes[0]!.log, { timeout: 30_000 }).toMatch(/dana.*127\.0\.0\.3/);
});

test("one client's wrong passwords do not lock the user out elsewhere", async () => {
  const login = await addUser(clients.secure, "carol", "office");
  const session = `${shipped}/v1/session`;
  // The URL pattern makes 40 requests.
  const failing = await curl("-u", "carol:wrong", "--interface", "127.0.0.4", `${session}?[1-40]`);
  expect(failing.text).toContain("too many failed logins from 127.0.0.4");
  expect(
    (await curl(...login, "--interface", "127.0.0.5", `${session}?[1-5]`)).text.match(/"user":"carol"/g),
  ).toHaveLength(5);
});

test.for([
  { name: "an untrusted proxy", url: `http://127.0.0.1:${keepAlivePort}`, node: "plain" },
  { name: "a trusted proxy", url: shipped, node: "secure" },
] as const)("the reused connection of $name lends no login, and forgets an old password", async ({ url, node }) => {
  const varve = clients[node];
  const login = await addUser(varve, "bob", "office");
  const statusOf = async (...args: readonly string[]) => (await curl(...args, `${url}/v1/session`)).status;
  expect([await statusOf(...login), await statusOf()]).toEqual([200, 401]);
  await varve.admin.security.setPassword("bob", "second-password");
  expect([await statusOf(...login), await statusOf("-u", "bob:second-password")]).toEqual([401, 200]);
});

test("a proxy's client certificate is not a login for its clients", async () => {
  const { certFile, keyFile } = await secure.pki.client("proxy");
  const request = ["--cert", certFile, "--key", keyFile, `${secureUrl}/v1/session`];
  expect([
    (await curl(...request)).status,
    (await curl("-H", "x-forwarded-for: 127.0.0.2", ...request)).status,
  ]).toEqual([200, 401]);
});

test("a page of another site opens both kinds of stream with a ticket", async () => {
  const site = createServer((_, response) =>
    response.setHeader("content-type", "text/html").end("<title>Shop</title>"),
  );
  await once(site.listen(sitePort, "127.0.0.1"), "listening");
  onTestFinished(() => void site.close().closeAllConnections());
  await clients.secure.admin.createTopic({ name: "prices", partitions: 1 });
  await clients.secure.send("prices", { value: "19.90" });
  const { page } = await openShipped("/", /401/);
  const shop = await page.context().browser()!.newPage({ ignoreHTTPSErrors: true });
  onTestFinished(() => shop.close());
  await shop.goto(otherSite);
  const seen = await shop.evaluate(
    async ([url, login]) => {
      const headers = { authorization: `Basic ${btoa(login!)}`, traceparent: "00-1-2-01" };
      const { ticket } = await (await fetch(`${url}/v1/session/tickets`, { method: "POST", headers })).json();
      const events = new EventSource(`${url}/v1/stream?topic=prices&from=start&ticket=${ticket}`);
      const socket = new WebSocket(`${url!.replace("http", "ws")}/v1/socket?ticket=${ticket}`);
      socket.onopen = () =>
        socket.send(JSON.stringify({ type: "produce", id: 1, topic: "prices", records: [{ value: "21" }] }));
      const first = (source: EventSource | WebSocket) =>
        new Promise((resolve, reject) =>
          Object.assign(source, { onmessage: ({ data }) => resolve(JSON.parse(data)), onerror: reject }),
        );
      const [event, message] = await Promise.all([first(events), first(socket)]);
      const csv = await fetch(`${url}/v1/topics/prices/records?format=csv`, { headers });
      return { event, message, disposition: csv.headers.get("content-disposition") };
    },
    [shipped, asAdmin[1]],
  );
  expect(seen).toMatchObject({
    event: { value: "19.90" },
    message: { type: "ack" },
    disposition: 'attachment; filename="prices.csv"',
  });
});
