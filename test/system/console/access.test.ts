// The console of a secure cluster: logins, and a user who may only read one topic.

import { expect, test } from "vitest";
import { startBrowser } from "./browser.ts";
import { orders, startNodes } from "./cluster.ts";

const { varve, url } = await startNodes({ isSecure: true });
const open = await startBrowser(url);
const { security } = varve.admin;
for (const name of ["orders", "payroll"]) await varve.admin.createTopic({ name, partitions: 1 });
await varve.send("orders", orders(2));

async function logIn(user: string, link: string) {
  await security.createUser(user, "correct-horse");
  await security.createAcls([
    { principal: `User:${user}`, operation: "read", resourceType: "topic", resourceName: "orders" },
  ]);
  const screen = await open(link, /40[13]/);
  await screen.fill({ "User name": user, Password: "correct-horse" });
  await screen.click("Log in");
  return screen;
}

test("a deep link opens after the login, and a wrong password is reported", async () => {
  const screen = await logIn("alice", "/topics/orders?from=1");
  await screen.sees("1 record, oldest first");
  await screen.click("Log out");
  await screen.sees("Log in to Varve");
  await screen.page.reload();
  await screen.fill({ "User name": "alice", Password: "wrong" });
  await screen.click("Log in");
  await screen.sees("SASL_AUTHENTICATION_FAILED");
  await screen.screenshot("login");
});

test("a user sees only what the ACLs allow, and is told what is denied", async () => {
  const screen = await logIn("bob", "/");
  await screen.sees("1 topic");
  await screen.click("Overview");
  await screen.sees("varve acl allow bob describe --cluster");
  await screen.screenshot("denied");
  await screen.click("Topics");
  await screen.sees("1 topic");
  expect((await screen.rows()).map((row) => row.slice(0, 3))).toEqual([["orders", "healthy", "2"]]);
  await screen.click("orders");
  await screen.click('Not allowed. User bob lacks the write permission on topic "orders".');
  await screen.sees("varve acl allow bob write --topic orders");
  await screen.page.goto(`${url}/#/topics/payroll`);
  await screen.sees("varve acl allow bob describe --topic payroll");
});

test("deleting the user ends the tail and shows the login form", async () => {
  const screen = await logIn("carol", "/topics/orders");
  await screen.sees(/^Live$/);
  await security.deleteUser("carol");
  await screen.sees("Log in to Varve");
  expect(await screen.rows()).toEqual([]);
});
