// Console logins through a real OpenID Connect provider, with two nodes behind a proxy's path prefix.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request as forward } from "node:https";
import type { AddressInfo } from "node:net";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { patience, type Screen, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { startIdentityProvider } from "../../../../../test/support/security/identity-provider.ts";
import { Pki } from "../../../../../test/support/security/pki.ts";
import { orders, startNodes } from "./cluster.ts";

const pki = await Pki.create();
/** The index of the node to which the proxy sends every request. */
let target = 0;
const proxy = createServer(await pki.node(1), (request, response) => {
  const { method, headers } = request;
  const options = {
    method,
    headers,
    path: request.url!.replace("/varve", ""),
    agent: false,
    rejectUnauthorized: false,
  };
  const upstream = forward(urls[target]!, options, (reply) =>
    reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
  );
  request.pipe(upstream.on("error", () => response.destroy()));
});
await once(proxy.listen(0, "127.0.0.1"), "listening");
const url = `https://127.0.0.1:${(proxy.address() as AddressInfo).port}/varve`;
const provider = await startIdentityProvider(pki, `${url}/`, {
  ada: ["support", "ops"],
  bo: ["support"],
  admin: ["sales"],
});
afterAll(() => {
  proxy.close().closeAllConnections();
  provider[Symbol.dispose]();
  pki[Symbol.dispose]();
});
const auditFile = pki.write("audit.log", "");
const { varve, urls } = await startNodes({
  isSecure: true,
  brokers: 2,
  environment: {
    ...provider.environment,
    VARVE_CONSOLE_OIDC_GROUP_PRINCIPALS: "ops=User:admin,support=User:reader",
    VARVE_AUDIT_LOG_FILE: auditFile,
  },
});
const open = await startBrowser(url, [provider.issuer, urls[0]!]);
for (const name of ["orders", "payroll"]) await varve.admin.createTopic({ name, partitions: 1 });
await varve.send("orders", orders(2));
await varve.admin.security.createAcls([
  { principal: "User:reader", operation: "read", resourceType: "topic", resourceName: "orders" },
]);

const button = `Log in with ${new URL(provider.issuer).host}`;

/** Starts the login at one node, and finishes it at the other. */
async function logIn(screen: Screen, account: string): Promise<void> {
  await screen.click(button);
  await screen.fill({ Account: account });
  target = 1 - target;
  await screen.click("Sign in");
}

function statusOf({ page }: Screen, method: string, path: string): Promise<number> {
  return page.evaluate(async ([method, path]) => (await fetch(path, { method })).status, [method, path] as const);
}

async function expectAudited(fields: object): Promise<void> {
  const read = () =>
    readFileSync(auditFile, "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
  await expect.poll(read, patience).toContainEqual(expect.objectContaining(fields));
}

test("a deep link opens with the rights of the person's group, until the logout", async () => {
  const screen = await open("/topics/orders?from=1", /40[13]/);
  await screen.sees(button);
  await screen.screenshotWidths("login-oidc");
  await logIn(screen, "bo");
  await screen.sees("1 record, oldest first");
  await screen.sees("bo@example.com");
  await screen.screenshot("oidc-person");
  expect(screen.page.url()).toBe(`${url}/#/topics/orders?from=1`);
  expect(await statusOf(screen, "DELETE", "v1/topics/payroll")).toBe(403);
  await expectAudited({ event: "login", user: "reader", person: "bo@example.com" });

  const cookies = await screen.page.context().cookies();
  await screen.click("Log out");
  await screen.sees(button);
  await screen.page.context().addCookies(cookies);
  expect(await statusOf(screen, "GET", "v1/session")).toBe(401);
  await screen.click(button);
  await screen.sees("Sign in");
});

test("the audit log names the person behind a change, and a login at another node takes one click", async () => {
  const screen = await open("/topics", /401/);
  await logIn(screen, "ada");
  await screen.sees("2 topics");
  expect(await statusOf(screen, "DELETE", "v1/topics/payroll")).toBe(204);
  await expectAudited({ user: "admin", target: "DELETE /v1/topics/payroll by ada@example.com" });
  target = 1 - target;
  await screen.page.reload();
  await screen.click(button);
  await screen.sees("ada@example.com");
});

test("a cancelled login and a person without a mapped group are told why, and can use another account", async () => {
  const screen = await open("/topics", /40[13]/);
  await logIn(screen, "unknown");
  await screen.sees("access_denied");
  await logIn(screen, "admin");
  await screen.sees("admin@example.com is in no group");
  await screen.screenshot("login-oidc-rejected");
  await expectAudited({ event: "login-failed", cause: expect.stringContaining("admin@example.com") });
  await logIn(screen, "bo");
  await screen.sees("bo@example.com");
});

test("a password works while the provider is down", async () => {
  await varve.admin.security.createUser("reader", "correct-horse");
  provider.state.isDown = true;
  onTestFinished(() => void Object.assign(provider.state, { isDown: false }));
  const screen = await open("/topics", /40[13]|503/);
  await logIn(screen, "bo");
  await screen.sees("cannot use the identity provider");
  await screen.fill({ "User name": "reader", Password: "correct-horse" });
  await screen.click("Log in");
  await screen.sees("1 topic");
});

test("a login must start in the same tab, at the console's configured address", async () => {
  const screen = await open("/", /401/);
  await screen.page.goto(`${url}/?code=c&state=s`);
  await screen.sees("did not start in this tab");
  await screen.page.goto(urls[0]!);
  await screen.click(button);
  await screen.sees(`open the console at ${url}/`);
});
