// Waiting until queues and consumer groups are drained.

import { expect, test } from "vitest";
import { type ClusterOptions, drained, startCluster } from "../src/index.ts";

async function startWith(options: ClusterOptions, ...topics: string[]) {
  const cluster = await startCluster({ brokers: 1, ...options });
  const varve = await cluster.connect({ onWarning: () => {} });
  await cluster.run(varve.admin.createTopics(topics.map((name) => ({ name, partitions: 1 }))));
  return { cluster, varve, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

test.each(["virtual", "real"] as const)("a group that feeds a queue drains with it, on a %s clock", async (clock) => {
  await using scene = await startWith({ clock }, "orders", "mail");
  const { cluster, varve } = scene;
  const mailed: string[] = [];
  const options = { group: "billing", from: "earliest", commitIntervalMs: 10 } as const;
  void varve.run("orders", options, (record) => varve.send("mail", { value: record.text() }));
  void varve.work("mail", { group: "mailer", retry: { backoffMs: 100 } }, (job) => {
    if (job.deliveryCount === 1) throw new Error("busy");
    mailed.push(job.text());
  });
  await cluster.run(varve.send("orders", [{ value: "a" }, { value: "b" }]));
  await cluster.drained(["mailer", "billing"]);
  expect(mailed.sort()).toEqual(["a", "b"]);
  await cluster.run(varve.send("mail", { value: "c" }));
  await (clock === "real" ? drained(varve, "mailer") : cluster.drained("mailer"));
  expect(mailed).toContain("c");
  await varve.close();
});

test("a group drains without waiting for its commit interval", async () => {
  await using scene = await startWith({ clock: "real" }, "orders");
  const { cluster, varve } = scene;
  const billed: string[] = [];
  const options = { group: "billing", from: "earliest", commitIntervalMs: 600_000 } as const;
  void varve.run("orders", options, (record) => billed.push(record.text()));
  await varve.send("orders", { value: "a" });
  await cluster.drained("billing");
  await varve.send("orders", { value: "b" });
  await drained(varve, "billing");
  expect(billed).toEqual(["a", "b"]);
});

test("a delayed job counts unless it is ignored, and virtual time skips to it", async () => {
  await using scene = await startWith({ clock: "virtual" }, "mail");
  const { cluster, varve } = scene;
  const mailed: string[] = [];
  void varve.work("mail", { group: "mailer" }, (job) => mailed.push(job.text()));
  const deliverAt = Date.UTC(2026, 0, 1, 2);
  await cluster.run(
    Promise.all([varve.send("mail", { value: "now" }), varve.send("mail", { value: "later" }, { deliverAt })]),
  );
  await cluster.drained("mailer", { ignoreDelayed: true });
  expect(mailed).toEqual(["now"]);
  await expect(cluster.drained("mailer", { timeoutMs: 1_000 })).rejects.toThrow(
    /0 waiting, 0 running, 1 delayed\n.*due at 2026-01-01T02:00:00.000Z\n.*ignoreDelayed/,
  );
  await cluster.drained("mailer", { timeoutMs: 86_400_000 });
  expect(mailed).toEqual(["now", "later"]);
  expect(cluster.now() - deliverAt).toBeLessThan(1_000);
});

test("a timeout says what is left", async () => {
  await using scene = await startWith({ clock: "virtual" }, "mail");
  const { cluster, varve } = scene;
  const never = () => new Promise(() => {});
  void varve.work("mail", { group: "mailer", prefetch: 0 }, never);
  void varve.run("mail", { group: "audit", from: "earliest" }, never);
  await cluster.run(varve.send("mail", [{ value: "a" }, { value: "b" }]));
  const startMs = cluster.now();
  await expect(cluster.drained(["mailer", "audit", "typo"], { timeoutMs: 5_000 })).rejects.toThrow(
    [
      "mailer, audit, typo did not drain within 5000 ms:",
      "  queue mailer: mail-0: 1 waiting, 1 running, 0 delayed",
      "  group audit: mail-0: a lag of 2 from offset 0",
      "  no queue or consumer group typo reads a topic; has it started?",
    ].join("\n"),
  );
  expect(cluster.now() - startMs).toBeLessThan(5_500);
  await expect(cluster.drained([])).rejects.toThrow("takes the group name");
  const outage = cluster.drained("mailer", { timeoutMs: 3_000 });
  await cluster.pass(500);
  cluster.kill(1);
  await expect(outage).rejects.toThrow("mailer: the cluster does not respond");
  expect(cluster.now() - startMs).toBeLessThan(12_000);
});
