// One connection that carries the requests of many clients, as a proxy's does.

import { ClusterError, type ScramMechanism } from "@varve/model";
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
  expect(session.ended.reason.message).toBe("the user's password has changed");
});

test("a password change ends the session tokens of the old password, and no others", async () => {
  using rig = new Rig();
  await rig.addUser("bob", "old", "bob-id");
  const old = await present(rig, rig.connect(), basic("bob:old"));
  const isPasswordCurrent = old.watchPassword();
  await rig.addUser("bob", "new", "bob-id");
  const token = (await present(rig, rig.connect(), basic("bob:new"))).token();
  expect(isPasswordCurrent()).toBe(false);
  expect(() => rig.connect().headerSession(`Bearer ${old.token()}`)).toThrow("password has changed");
  expect((await present(rig, rig.connect(), `Bearer ${token}`)).watchPassword()()).toBe(true);
});

test("deleting one SCRAM credential ends only the sessions that used it", async () => {
  using rig = new Rig();
  await rig.addUser("bob", "secret");
  const logIn = (mechanism: ScramMechanism) => rig.login({ mechanism, username: "bob", password: "secret" });
  const sessions = [await logIn("SCRAM-SHA-256"), await logIn("SCRAM-SHA-512")];
  rig.removeCredential("bob", "SCRAM-SHA-512");
  expect(sessions.map(({ ended }) => ended.aborted)).toEqual([false, true]);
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

test("a pool that another user has grown leaves a user's connection quota to its direct clients", async () => {
  using rig = new Rig({}, async (user) => ({ user, expiresMs: neverExpires }));
  rig.setQuota("small", { connections: 1 });
  const pool = Array.from({ length: 8 }, () => rig.connect({ protocol: "grpc" }));
  await present(rig, pool[0]!, "Bearer small");
  for (const gate of pool) for (const user of ["large", "small"]) await present(rig, gate, `Bearer ${user}`);
  await present(rig, rig.connect({ protocol: "grpc" }), "Bearer small");
  for (const gate of pool) gate.close();
  await expect(present(rig, rig.connect({ protocol: "grpc" }), "Bearer small")).rejects.toThrow(
    "quota of 1 connections",
  );
});

test("users share at most as many connections as their quotas add up to", async () => {
  using rig = new Rig({}, async (user) => ({ user, expiresMs: neverExpires }));
  rig.setQuota("*", { connections: 1 });
  async function share() {
    const gate = rig.connect({ protocol: "grpc" });
    for (const user of ["ann", "bob"]) await present(rig, gate, `Bearer ${user}`);
    return gate;
  }
  for (let round = 0; round < 2; round += 1) {
    // The third counts as a direct connection of both.
    const gates = [await share(), await share(), await share()];
    await expect(share()).rejects.toThrow("quota of 1 connections");
    for (const gate of gates) gate.close();
  }
});
