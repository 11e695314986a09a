// The console of a secure cluster: logins, users with few rights, and an operator's screens.

import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { patience, Screen, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { audience, issuer, Pki } from "../../../../../test/support/security/pki.ts";
import { orders, startNodes } from "./cluster.ts";

const pki = await Pki.create();
afterAll(() => pki[Symbol.dispose]());
const { varve, url } = await startNodes({
  isSecure: true,
  environment: {
    VARVE_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL: pki.jwksUrl,
    VARVE_SASL_OAUTHBEARER_EXPECTED_ISSUER: issuer,
    VARVE_SASL_OAUTHBEARER_EXPECTED_AUDIENCE: audience,
  },
});
const open = await startBrowser(url);
const { security } = varve.admin;
for (const name of ["orders", "payroll", "secret-live"]) await varve.admin.createTopic({ name, partitions: 1 });
await varve.send("orders", orders(2));

/** Writes to `secret-live` until the test ends. */
function keepWriting(): void {
  let isDone = false;
  const writing = (async () => {
    while (!isDone) await Promise.all([varve.send("secret-live", orders(1)), sleep(100)]);
  })();
  onTestFinished(() => {
    isDone = true;
    return writing;
  });
}

async function logIn(user: string, link: string, expectedFailures = /40[13]/) {
  await security.createUser(user, "correct-horse");
  await security.createAcls([
    { principal: `User:${user}`, operation: "read", resourceType: "topic", resourceName: "orders" },
  ]);
  const screen = await open(link, expectedFailures);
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

test("a logout that fails says so, and every tab follows a logout and the next login", async () => {
  keepWriting();
  await security.createUser("gus", "correct-horse");
  const first = await logIn("fay", "/subjects", /40[13]|net::ERR_/);
  await first.sees("· fay");
  await first.page.context().setOffline(true);
  await first.click("Log out");
  await first.sees("You are still logged in");
  await first.screenshot("logout-failed");
  await first.page.context().setOffline(false);
  await first.page.getByText("is not responding").waitFor({ state: "detached" });

  const second = new Screen(await first.page.context().newPage());
  await second.page.goto(`${url}/#/topics`);
  await second.click("Log out");
  await first.sees("Log in to Varve");
  await second.fill({ "User name": "gus ", Password: "correct-horse" });
  await second.click("Log in");
  await first.sees("· gus");
});

test("a token logs in with its subject's rights, until it expires", async () => {
  keepWriting();
  await security.createAcls([
    { principal: "User:robot", operation: "read", resourceType: "topic", resourceName: "secret-live" },
  ]);
  const screen = await open("/topics/secret-live", /401/);
  const logInWith = async (claims: object) => {
    await screen.fill({ "JSON Web Token": ` ${await pki.token("robot", { ...claims })} ` });
    await screen.click("Log in");
  };
  await screen.click("Token");
  await logInWith({ aud: "another-service" });
  await screen.sees("SASL_AUTHENTICATION_FAILED");
  await screen.screenshotWidths("login-token");
  // A node allows for 30 s of clock skew, so this token has 15 s left.
  await logInWith({ exp: Math.floor(Date.now() / 1_000) - 15 });
  await screen.sees("· robot");
  await screen.sees(/^customer-/);
  await screen.sees("Log in to Varve");
  expect(await screen.rows()).toEqual([]);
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

test("a user is not advised to get an allow against a deny", async () => {
  keepWriting();
  const deny = { principal: "User:dan", permission: "deny" } as const;
  await security.createAcls([
    { ...deny, operation: "all", resourceType: "topic", resourceName: "secret-live" },
    { ...deny, operation: "write", resourceType: "topic", resourceName: "orders" },
    { ...deny, operation: "describe", resourceType: "cluster" },
  ]);
  const screen = await logIn("dan", "/topics/secret-live");
  const seesAdvice = async () => {
    await screen.sees("an administrator must delete it");
    expect(await screen.page.locator("body").textContent()).not.toContain("acl allow");
  };
  await seesAdvice();
  await screen.click("Nodes");
  await screen.sees("An ACL denies user dan the describe permission on the cluster");
  await seesAdvice();
  await screen.screenshotWidths("denied-by-acl");
  await screen.page.goto(`${url}/#/topics/orders`);
  await screen.click('Not allowed. An ACL denies user dan the write permission on topic "orders".');
  await seesAdvice();
});

test("pasted names are trimmed, one that matches nothing is rejected, and a user's ACLs include those for all", async () => {
  keepWriting();
  const forAll = { principal: "User:*", operation: "read", resourceType: "group", resourceName: "shared" } as const;
  await security.createAcls([{ principal: "User:nora", operation: "all", resourceType: "cluster" }, forAll]);
  onTestFinished(async () => void (await security.deleteAcls(forAll)));
  const screen = await logIn("nora", "/security", /40[013]/);
  await screen.click("Create user");
  await screen.fill({ Name: "..", Password: "tr0ub4dor", "Repeat password": "tr0ub4dor" });
  await screen.click("Create");
  await screen.sees("is reserved");
  await screen.fill({ Name: " eve " });
  await screen.click("Create");
  await screen.sees("Created user eve");

  await screen.page.getByRole("row", { name: "eve" }).getByRole("link", { name: "ACLs" }).click();
  await screen.sees("Every user");
  await screen.click("Create ACL");
  await screen.click("Deny");
  await screen.click("Prefix");
  await screen.page.getByLabel("read", { exact: true }).check();
  await screen.fill({ User: "eve ", Prefix: "secret-*" });
  await screen.click("Create");
  await screen.sees('is not a wildcard; use the prefix "secret-"');
  await screen.fill({ Prefix: "secret- " });
  await screen.click("Create");
  await expect
    .poll(async () => (await screen.rows()).map((row) => row.slice(0, 3)), patience)
    .toEqual([
      ["Every user", "allow read", "Group or queue shared"],
      ["eve", "deny read", "Topic prefix secret-"],
    ]);
  await screen.screenshotWidths("acls-of-user");
  await screen.click("Show all");
  await screen.sees("nora", screen.page.getByRole("table"));

  await screen.click("Quotas");
  await screen.click("Set quota");
  await screen.fill({ User: "User:eve", "Client id": "loader ", "Produce rate": "1MB" });
  await screen.click("Save");
  await screen.sees('the name is just "eve"');
  await screen.fill({ User: "eve " });
  await screen.click("Save");
  await expect.poll(() => security.listClientQuotas(), patience).toMatchObject([{ user: "eve", clientId: "loader" }]);
  await screen.page.getByRole("dialog").waitFor({ state: "detached" });

  await screen.click("Users");
  await screen.click("Delete eve");
  await screen.fill({ "Type the name to confirm": "eve " });
  await screen.click("Delete user");
  await screen.sees("Deleted user eve");
});

test("a user with few rights sees a group and a queue, and can do only what it is granted", async () => {
  await varve.admin.groups.seek("billing", "start", { topics: ["secret-live"] });
  await varve.admin.groups.seek("hidden", "start", { topics: ["secret-live"] });
  keepWriting();
  const handled = Promise.withResolvers<void>();
  const worker = varve.work("secret-live", { group: "mailer" }, () => handled.resolve());
  await handled.promise;
  await worker.close();
  const grant = (operation: "describe" | "read") =>
    security.createAcls([
      { principal: "User:vera", operation, resourceType: "topic", resourceName: "secret-live" },
      { principal: "User:vera", operation, resourceType: "group", resourceName: "billing" },
      { principal: "User:vera", operation, resourceType: "group", resourceName: "mailer" },
    ]);
  await grant("describe");
  const screen = await logIn("vera", "/groups");
  const actions = () =>
    expect.poll(() => screen.page.locator("main button:enabled:not(.reason, .copy)").allTextContents(), patience);
  await screen.sees("1 group");
  await screen.click("billing");
  await screen.sees("secret-live", screen.region("Offsets"));
  await actions().toEqual([]);
  await screen.click('Not allowed. User vera lacks the read permission on group "billing".');
  await screen.sees("varve acl allow vera read --group billing");
  await screen.page.goto(`${url}/#/groups/hidden`);
  await screen.sees("varve acl allow vera describe --group hidden");

  await screen.click("Queues");
  await screen.click("mailer");
  await expect.poll(() => screen.figure("Depth"), patience).toMatch(/^[1-9]/);
  await actions().toEqual([]);
  await screen.page.getByRole("link", { name: "Dead letters" }).click();
  await screen.sees("varve acl allow vera read --topic dlq.mailer");
  await screen.page.getByRole("link", { name: "Waiting" }).click();
  await screen.sees("varve acl allow vera read --group mailer");
  expect(await screen.rows()).toEqual([]);
  await screen.screenshotWidths("queue-denied");

  await grant("read");
  await screen.page.reload();
  await screen.sees("customer-0");
  await actions().toContain("Purge");
  for (const name of ["Add job", "Pause", "Rate limit", "Delete"]) await actions().not.toContain(name);
  await varve.send("secret-live", { value: "sought" }, { jobId: "sought" });
  await screen.page.goto(`${url}/#/queues/mailer/job?id=sought`);
  await screen.sees("Job sought");
  await screen.page.goto(`${url}/#/groups/billing`);
  await actions().toEqual(["Reset offsets"]);

  const topic = { principal: "User:vera", resourceType: "topic", resourceName: "secret-live" } as const;
  await security.createAcls([{ ...topic, operation: "all", permission: "deny" }]);
  await expect.poll(() => screen.figure("Lag"), patience).toBe("–");
  await screen.page.goto(`${url}/#/queues/mailer`);
  await screen.sees("no topic that you may see");
  expect(await screen.figure("Depth")).toBe("–");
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
