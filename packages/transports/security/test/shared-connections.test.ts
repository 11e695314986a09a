// One connection that carries the requests of many clients, as a proxy's does.

import { ClusterError } from "@varve/model";
import { blockingHashing } from "@varve/runtime/node";
import { type Gate, saslClient, sessionsPerConnectionMax, verifiedTokenMs } from "@varve/security";
import { expect, test } from "vitest";
import { Rig } from "./rig.ts";

const basic = (text: string) => `Basic ${btoa(text)}`;
const present = (rig: Rig, gate: Gate<undefined>, header: string) =>
  rig.world.run(Promise.resolve(gate.headerSession(header)));
const neverExpires = Number.MAX_SAFE_INTEGER;

test("a changed password stops working on a connection that has used it", async () => {
  using rig = new Rig();
  await rig.addUser("bob", "old", "bob-id");
  const gate = rig.connect();
  const session = await present(rig, gate, basic("bob:old"));
  await rig.addUser("carol", "secret");
  expect(gate.headerSession(basic("bob:old")), "another user's change costs no new check").toBe(session);
  await rig.addUser("bob", "new", "bob-id");
  await expect(present(rig, gate, basic("bob:old"))).rejects.toThrow("wrong user name or password");
  expect((await present(rig, gate, basic("bob:new"))).user).toBe("bob");
  await expect(present(rig, gate, basic("bob:old"))).rejects.toThrow("wrong user name or password");
  expect(session.ended.aborted).toBe(false);
});

test("a session token from before a password change cannot pass for a login with the new password", async () => {
  using rig = new Rig();
  await rig.addUser("bob", "old", "bob-id");
  const token = (await present(rig, rig.connect(), basic("bob:old"))).token();
  await rig.addUser("bob", "new", "bob-id");
  const gate = rig.connect();
  const sessions = [await present(rig, gate, basic("bob:new")), await present(rig, gate, `Bearer ${token}`)];
  expect(sessions.map((session) => session.watchPassword()())).toEqual([true, false]);
});

test("a SCRAM login fails if the password changes after its challenge", async () => {
  using rig = new Rig();
  await rig.addUser("bob", "old", "bob-id");
  const client = saslClient(blockingHashing, { mechanism: "SCRAM-SHA-256", username: "bob", password: "old" }, "nonce");
  const login = rig.connect().login("SCRAM-SHA-256");
  const { response } = await login.step((await client.next()).value!);
  await rig.addUser("bob", "new", "bob-id");
  await expect(rig.world.run(login.step((await client.next(response)).value!))).rejects.toThrow(
    "wrong user name or password",
  );
});

test("a token whose signing key was withdrawn stops working on a connection that has used it", async () => {
  let isKeyKnown = true;
  using rig = new Rig({}, async (user) => {
    if (!isKeyKnown) throw new ClusterError("SASL_AUTHENTICATION_FAILED", "no applicable key");
    return { user, expiresMs: neverExpires };
  });
  const gate = rig.connect();
  const session = await present(rig, gate, "Bearer alice");
  expect(gate.headerSession("Bearer alice")).toBe(session);
  isKeyKnown = false;
  await rig.world.runFor(verifiedTokenMs + 1_000);
  await expect(present(rig, gate, "Bearer alice")).rejects.toThrow("no applicable key");
});

test("only idle sessions are evicted, the least recently used first", async () => {
  using rig = new Rig({}, async (user) => ({ user, expiresMs: neverExpires }));
  const gate = rig.connect();
  const sessions = [await present(rig, gate, "Bearer busy")];
  const release = sessions[0]!.retain();
  const evicted = async () => {
    await rig.world.runFor(1);
    return sessions.filter(({ ended }) => ended.aborted).map(({ user }) => user);
  };
  for (let at = 0; at < sessionsPerConnectionMax; at++) sessions.push(await present(rig, gate, `Bearer user-${at}`));
  await present(rig, gate, "Bearer user-0");
  expect(await evicted()).toEqual([]);
  await present(rig, gate, "Bearer newcomer");
  expect(await evicted()).toEqual(["user-1"]);
  release();
  expect(await evicted()).toEqual(["busy", "user-1"]);
});
