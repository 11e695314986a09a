// The console of a secure cluster: logins, a user who may only read one topic, and an operator's screens.

import { expect, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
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
  await screen.click("Consumers");
  await screen.sees("No group that you may see reads this topic");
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

test("an operator manages a user, its ACLs and its quota, and is warned before locking herself out", async () => {
  await security.createAcls([{ principal: "User:olga", operation: "all", resourceType: "cluster" }]);
  const screen = await logIn("olga", "/security");
  const name = "<b>dave</b>";
  const principal = `User:${name}`;
  await screen.click("Create user");
  await screen.fill({ Name: name, Password: "tr0ub4dor", "Repeat password": "tr0ub4dor" });
  expect(await screen.copy("Copy as CLI")).toBe("varve user add '<b>dave</b>'");
  await screen.click("Create");
  await screen.sees(name, screen.page.getByRole("table"));
  expect(await screen.page.content()).not.toContain("tr0ub4dor");

  await screen.click("ACLs");
  await screen.click("Create ACL");
  await screen.fill({ User: name, Name: "orders" });
  await screen.page.getByLabel("write", { exact: true }).check();
  await screen.click("Create");
  await screen.page.getByRole("button", { name: `Change allow ${name} write` }).click();
  await screen.click("Prefix");
  await screen.click("Save");
  await screen.sees("Changed the ACL");
  expect(await security.listAcls({ principal })).toMatchObject([{ operation: "write", patternType: "prefixed" }]);
  await screen.screenshot("acls");

  await screen.click("Quotas");
  await screen.click("Set quota");
  await screen.fill({ User: name, "Produce rate": "1.5MB" });
  await screen.click("Save");
  await screen.sees("1.5 MB/s");
  expect(await security.listQuotas()).toEqual([{ user: name, values: { producer_byte_rate: 1_500_000 } }]);

  await screen.click("ACLs");
  await screen.click("Delete allow olga all on the cluster");
  await screen.sees("This can lock you out");
  await screen.click("Delete anyway");
  await screen.sees("varve acl allow olga describe --cluster");
});

test("an operator aborts a transaction, and previews, throttles and stops a balance", async () => {
  await security.createAcls([
    { principal: "User:petra", operation: "alter", resourceType: "cluster" },
    { principal: "User:petra", operation: "describe", resourceType: "transactional-id", resourceName: "*" },
  ]);
  await varve.admin.createTopic({ name: "skewed", partitions: 3, replicationFactor: 1 });
  const partitions = [0, 1, 2];
  await varve.admin.reassignPartitions(partitions.map((partition) => ({ topic: "skewed", partition, replicas: [1] })));
  const sent = Promise.withResolvers<void>();
  const aborted = Promise.withResolvers<void>();
  const transaction = varve.transaction(
    async (tx) => {
      await tx.send("orders", orders(1));
      sent.resolve();
      await aborted.promise;
    },
    { id: "payments", timeoutMs: 600_000 },
  );
  await sent.promise;
  const screen = await logIn("petra", "/transactions");
  await screen.sees("orders [0]");
  await screen.click("Abort payments");
  await screen.click("Abort transaction");
  await screen.sees("No open transactions");
  aborted.resolve();
  await expect(transaction).rejects.toThrow();

  const replicas = async () => (await varve.admin.describeTopic("skewed")).partitions.flatMap((one) => one.replicas);
  await expect.poll(replicas, patience).toEqual([1, 1, 1]);
  const value = () => crypto.getRandomValues(new Uint8Array(60_000));
  for (let round = 0; round < 10; round++)
    await varve.send(
      "skewed",
      partitions.map((partition) => ({ partition, value: value() })),
    );
  await screen.click("Nodes");
  await screen.sees("Tolerates 1 failure");
  await screen.sees("Broker 1", screen.region("Memory by owner"));
  await screen.sees(/^\d+\.\d+\.\d+/, screen.region("Nodes"));
  await screen.click("Balance");
  await screen.sees(/Copies \d+ replica/);
  await screen.fill({ Throttle: "1kB" });
  expect(await screen.copy("Copy as CLI")).toBe("varve cluster balance --throttle 1kB --yes");
  await screen.click("Start");
  await screen.sees("at most 1 kB/s");
  await screen.screenshot("nodes");
  await screen.click("Change throttle");
  await screen.fill({ Throttle: "2kB" });
  await screen.click("Save");
  await screen.sees("at most 2 kB/s");
  await screen.click("Stop");
  await screen.click("Stop balance");
  await screen.sees("cancelled", screen.region("Balance"));
});
