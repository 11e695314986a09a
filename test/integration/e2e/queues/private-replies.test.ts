// Two users who may call one topic cannot read each other's replies, and callers and servers of 0.5.0 still work.

import { expect, test } from "vitest";
import { startStage } from "../../state/stage.ts";

async function startService() {
  const admin = { username: "admin", password: "admin-secret" };
  const stage = await startStage({ jobs: 1, "jobs.replies": 1 }, { superUser: admin }, { auth: admin });
  const { cluster, varve } = stage;
  async function connectCaller(username: string) {
    const grant = { principal: `User:${username}`, resourceType: "topic" };
    await cluster.run(varve.admin.security.createUser(username, "a-long-password"));
    await cluster.run(
      varve.admin.security.createAcls([
        { ...grant, operation: "write", resourceName: "jobs" },
        { ...grant, operation: "read", resourceName: "jobs.replies" },
      ]),
    );
    return cluster.connect({ auth: { username, password: "a-long-password" } });
  }
  return { ...stage, ada: await connectCaller("ada"), bob: await connectCaller("bob") };
}

test("another caller finds neither a reply's value, nor its headers, nor its error", async () => {
  const { cluster, varve, ada, bob } = await startService();
  const headers = [
    ["tag", "secret header"],
    ["tag", null],
    ["", ""],
  ];
  void varve.serve("jobs", (request) => {
    if (request.text() === "fail") throw new Error("secret error");
    return request.text() === "nothing" ? null : { value: "secret value", headers };
  });
  const reply = await cluster.run(ada.request("jobs", { value: "balance" }));
  expect(reply.text()).toBe("secret value");
  expect(reply.toJSON().headers).toEqual(headers.map(([key, value]) => ({ key, value })));
  expect((await cluster.run(ada.request("jobs", { value: "nothing" }))).value).toBeNull();
  await expect(cluster.run(ada.request("jobs", { value: "fail" }))).rejects.toThrow("secret error");

  const seen = await cluster.run(Array.fromAsync(bob.consume("jobs.replies", { from: "earliest", until: "end" })));
  expect(seen).toHaveLength(3);
  for (const record of seen) expect(`${record.text()} ${JSON.stringify(record)}`).not.toContain("secret");
});

test("a caller who names another's request and partition neither gets nor replaces its reply", async () => {
  const { cluster, varve, ada, bob, read } = await startService();
  const release = Promise.withResolvers<void>();
  void varve.serve("jobs", async (request) => {
    if (request.text() === "ada") await release.promise;
    return `secret of ${request.text()}`;
  });
  await cluster.run(bob.request("jobs", { value: "bob" }));
  const pending = ada.request("jobs", { value: "ada" });
  await cluster.pass(1_000);
  const [own, other] = await read("jobs");
  const headers = Object.fromEntries(other.headers.map(({ key, value }) => [key, value]));
  const imitation = { ...headers, "varve.reply.key": own.header("varve.reply.key") };
  await cluster.run(bob.send("jobs", { value: "bob", headers: imitation }));
  await cluster.pass(1_000);
  release.resolve();
  expect((await cluster.run(pending)).text()).toBe("secret of ada");
  expect((await read("jobs.replies")).map((record) => record.text().includes("secret"))).toEqual([false, false, false]);
});

test("a request without a key gets a plain reply, and one with a malformed key gets none", async () => {
  const { cluster, varve, ada, lines } = await startService();
  await cluster.run(varve.serve("jobs", () => "reply").ready());
  const headers = { "varve.request.deadline": "999999999999999", "varve.reply.partition": "0" };
  await cluster.run(
    ada.send("jobs", [
      { value: "", headers: { ...headers, "varve.request.id": "old" } },
      { value: "", headers: { ...headers, "varve.request.id": "bad", "varve.reply.key": "A".repeat(88) } },
    ]),
  );
  await cluster.pass(1_000);
  expect(await lines("jobs.replies")).toEqual(["old=reply"]);
});
