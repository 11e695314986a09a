// Byte rates and connection counts per user.

import { expect, test } from "vitest";
import { Rig } from "./rig.ts";

test("a user may burst for a second, and then waits for the excess", async () => {
  using rig = new Rig();
  rig.setQuota("alice", { producer_byte_rate: 1_000 });
  const { produceQuota, fetchQuota } = rig.session("alice");
  produceQuota.charge(1_000);
  expect(produceQuota.delayMs()).toBe(0);
  produceQuota.charge(5_000);
  await rig.world.runFor(2_000);
  expect([produceQuota.delayMs(), fetchQuota.delayMs(), rig.session("bob").produceQuota.delayMs()]).toEqual([
    expect.closeTo(3_000, -1),
    0,
    0,
  ]);
});

test("raising a rate shortens the wait at once", () => {
  using rig = new Rig();
  rig.setQuota("alice", { consumer_byte_rate: 10 });
  const { fetchQuota } = rig.session("alice");
  fetchQuota.charge(1_000_000);
  rig.setQuota("alice", { consumer_byte_rate: 500_000 });
  expect(fetchQuota.delayMs()).toBe(1_000);
});

test("a debt survives reconnecting, also while thousands of other users come and go", () => {
  using rig = new Rig();
  rig.setQuota("*", { producer_byte_rate: 1_000 });
  const visit = (user: string, bytes: number) => {
    const gate = rig.connect({ certificate: rig.certificate(user) });
    gate.implicitSession().produceQuota.charge(bytes);
    gate.close();
  };
  visit("alice", 11_000);
  for (let at = 0; at < 3_000; at++) visit(`user-${at}`, 1);
  expect(rig.session("alice").produceQuota.delayMs()).toBeGreaterThan(9_000);
});

test("a user's own value replaces the default key by key", () => {
  using rig = new Rig();
  rig.setQuota("*", { producer_byte_rate: 1_000, consumer_byte_rate: 2_000 });
  rig.setQuota("alice", { producer_byte_rate: 9_000 });
  const { produceQuota, fetchQuota } = rig.session("alice");
  expect([produceQuota.bytesPerSecond, fetchQuota.bytesPerSecond]).toEqual([9_000, 2_000]);
});

test("the connection quota counts open connections, and spares super users", () => {
  using rig = new Rig();
  rig.setQuota("*", { connections: 2 });
  const gates = [1, 2, 3].map(() => rig.connect({ certificate: rig.certificate("alice") }));
  for (const gate of [gates[0]!, gates[0]!, gates[1]!]) gate.implicitSession();
  expect(() => gates[2]!.implicitSession()).toThrow("quota of 2 connections");
  gates[0]!.close();
  gates[0]!.close();
  expect(gates[2]!.implicitSession().user).toBe("alice");
  expect(() => rig.session("alice")).toThrow("quota of 2 connections");
  expect([1, 2, 3].map(() => rig.session("admin").user)).toHaveLength(3);
});

test("an idle connection with a certificate counts, and one above the quota has the login deadline", async () => {
  using rig = new Rig();
  rig.setQuota("alice", { connections: 1 });
  const gates = [1, 2].map(() => rig.connect({ certificate: rig.certificate("alice") }));
  expect(gates.map(({ isAuthenticated }) => isAuthenticated)).toEqual([true, false]);
  await rig.world.runFor(12_000);
  expect(rig.drops).toEqual([expect.stringContaining("no login")]);
});

test("a login replaces the certificate's user in the count", async () => {
  using rig = new Rig();
  await rig.addUser("bob", "secret");
  rig.setQuota("shared", { connections: 1 });
  await rig.login(
    { mechanism: "PLAIN", username: "bob", password: "secret" },
    rig.connect({ certificate: rig.certificate("shared") }),
  );
  expect(rig.session("shared").user).toBe("shared");
});
