// Rolls a cluster of the last release with access control to this tree, node by node, with a rollback on the way.
// The release's SDK creates all state and stays connected throughout; both SDKs check the result through public calls.

import { connect, type Job, type Varve } from "@varve/client";
import { supportedFeatureLevels } from "@varve/model";
import { expect, test } from "vitest";
import { varve as currentCli } from "../../support/processes/server-process.ts";
import { useGatewayQueues } from "./gateway-queues.ts";
import { readAll, startLoad } from "./load.ts";
import { extractRelease, hasRelease, lastRelease } from "./release.ts";
import { loginOf, passwordOf, planSecuredCluster } from "./secured-cluster.ts";

const patiently = { timeout: 60_000, interval: 200 };
const hourMs = 3_600_000;
/** For locks and transactions, which must outlast the test. */
const holdMs = 600_000;
const oneAtATime = { group: "app.mailer", concurrency: 1, prefetch: 0, processingTimeoutMs: holdMs } as const;

/** The user `app` may use every name that starts with `app.`, except the topic `app.secret`. */
async function createTopicsAndUsers({ admin }: Varve): Promise<void> {
  for (const name of ["app.orders", "app.ledger", "app.mail", "app.secret"])
    await admin.createTopic({ name, replicationFactor: 3 });
  await admin.createTopic({ name: "app.load", partitions: 3, replicationFactor: 3 });
  for (const name of ["app", "guest"]) await admin.security.createUser(name, passwordOf(name));
  const allowed = { principal: "User:app", operation: "all", resourceName: "app.", patternType: "prefixed" } as const;
  await admin.security.createAcls([
    { ...allowed, resourceType: "topic" },
    { ...allowed, resourceType: "group" },
    { ...allowed, resourceType: "transactional-id" },
    {
      principal: "User:app",
      operation: "write",
      resourceType: "topic",
      resourceName: "app.secret",
      permission: "deny",
    },
  ]);
  await admin.queues.configure("app.loaders", {
    set: { "share.record.lock.duration.ms": 2_000, "share.delivery.count.limit": 100 },
  });
  await admin.queues.configure("app.mailer", {
    set: {
      "share.record.lock.duration.ms": holdMs,
      "share.delivery.count.limit": 7,
      "errors.deadletterqueue.topic.name": "app.dead",
    },
  });
}

/** Writes `value` to the ledger in a transaction that stays open until `commit` or `abort`. */
async function openTransaction(varve: Varve, id: string, value: string) {
  const [written, ended] = [Promise.withResolvers<unknown>(), Promise.withResolvers<void>()];
  const result = varve.transaction(
    async (tx) => {
      written.resolve(await tx.send("app.ledger", { value }));
      await ended.promise;
    },
    { id, timeoutMs: holdMs },
  );
  await Promise.race([written.promise, result]);
  return {
    async commit() {
      ended.resolve();
      await result;
    },
    async abort() {
      ended.reject(new Error("cancelled"));
      await expect(result).rejects.toThrow("cancelled");
    },
  };
}

/** Leaves each job in the state that its value names. @returns the locked job, and its worker. */
async function prepareQueue(app: Varve, { admin }: Varve) {
  await app.send("app.mail", { value: "locked" });
  const holder = app.work("app.mail", oneAtATime);
  const locked = (await holder[Symbol.asyncIterator]().next()).value as Job;
  await app.send("app.mail", { value: "delayed" }, { delayMs: hourMs });
  for (const value of ["accepted", "redriven", "dead", "in backoff", "retried"]) await app.send("app.mail", { value });
  const worker = app.work("app.mail", oneAtATime);
  for await (const job of worker) {
    const value = job.text();
    // Otherwise this worker would get the retry.
    if (value === "retried") worker.close();
    if (value === "accepted") await job.accept();
    else if (value === "redriven" || value === "dead") await job.reject(new Error("no such mailbox"));
    else await job.release({ delayMs: value === "retried" ? 0 : hourMs });
  }
  await expect.poll(() => admin.queues.peek("app.mailer", { deadLetters: true }), patiently).toHaveLength(2);
  expect(await admin.queues.redrive("app.mailer", { limit: 1 })).toMatchObject({ redriven: 1, more: true });
  await app.send("app.mail", { value: "new" });
  return { holder, locked };
}

/** Everything that the background load does not change. */
async function stateOf(varve: Varve) {
  const { security, groups, queues } = varve.admin;
  const peek = async (deadLetters: boolean) =>
    (await queues.peek("app.mailer", { deadLetters })).map(({ record, state, deliveryCount, dueTimeMs, error }) => {
      return {
        value: record.text(),
        state,
        deliveryCount,
        dueTimeMs: state === "delayed" ? dueTimeMs : undefined,
        error,
      };
    });
  const offsets = async (group: string) =>
    (await groups.offsets(group)).map(({ topic, offset }) => ({ topic, offset }));
  return {
    users: (await security.listUsers()).map(({ name }) => name),
    acls: await security.listAcls(),
    offsets: await offsets("app.billing"),
    ledger: [...(await readAll(varve, "app.ledger")).values()],
    settings: await queues.config("app.mailer"),
    jobs: await peek(false),
    deadLetters: await peek(true),
    redriveProgress: await offsets("app.mailer.redrive"),
  };
}

/** A producer, a group member and a queue worker that run until `finish`, which checks that both got every record. */
function startTraffic(app: Varve) {
  const load = startLoad(app, "app.load");
  const [consumed, worked] = [new Set<string | null>(), new Set<string | null>()];
  const member = app.consume("app.load", { group: "app.readers", from: "earliest" });
  const worker = app.work(
    "app.load",
    { group: "app.loaders", concurrency: 16, deadLetter: false },
    (job) => void worked.add(job.text()),
  );
  const running = Promise.all([Array.fromAsync(member, (record) => consumed.add(record.text())), worker]);
  running.catch(() => {});
  return {
    /** Resolves once both have received further records. @throws the error that ended either. */
    async progress() {
      const [consumedBefore, workedBefore] = [consumed.size, worked.size];
      await Promise.race([
        running,
        expect.poll(() => consumed.size > consumedBefore && worked.size > workedBefore, patiently).toBe(true),
      ]);
    },
    async finish() {
      const acked = await load.stop();
      const missing = () => [consumed, worked].map((seen) => [...acked.values()].filter((value) => !seen.has(value)));
      await Promise.race([running, expect.poll(missing, patiently).toEqual([[], []])]);
      member.close();
      worker.close();
      await running;
      expect(await readAll(app, "app.load")).toEqual(acked);
    },
  };
}

const { version, featureLevel, commit } = lastRelease;

test(`a rolling upgrade from ${version} with a rollback keeps users, offsets, transactions and queues`, {
  timeout: 600_000,
}, async ({ skip }) => {
  skip(!hasRelease(commit), `commit ${commit} is not in this clone; run git fetch --unshallow`);
  const { directory, bootstrap, nodes, gateways } = await planSecuredCluster();
  const release = await extractRelease(directory, commit);
  await Promise.all(nodes.map((node) => node.start(release.cli)));
  await using oldAdmin = await release.connect(bootstrap, loginOf("admin"));
  const health = () => oldAdmin.admin.describeHealth();
  await expect.poll(health, patiently).toMatchObject({ featureLevel });
  await createTopicsAndUsers(oldAdmin);

  await using app = await release.connect(bootstrap, loginOf("app"));
  for (const value of ["billed", "unbilled"]) await app.send("app.orders", { value });
  await app.admin.groups.seek("app.billing", { offset: 1 }, { topics: ["app.orders"] });
  await (await openTransaction(app, "app.first", "aborted before")).abort();
  await (await openTransaction(app, "app.first", "committed before")).commit();
  const toAbort = await openTransaction(app, "app.first", "aborted after");
  const toCommit = await openTransaction(app, "app.second", "committed after");
  await app.send("app.ledger", { value: "behind both" });
  const { holder, locked } = await prepareQueue(app, oldAdmin);

  const waiting = [
    { value: "delayed", state: "delayed", deliveryCount: 0 },
    { value: "in backoff", state: "delayed", deliveryCount: 1 },
  ];
  await expect
    .poll(() => stateOf(oldAdmin), patiently)
    .toMatchObject({
      users: ["admin", "app", "guest"],
      acls: { length: 4 },
      offsets: [{ topic: "app.orders", offset: 1 }],
      ledger: ["committed before"],
      settings: { "share.delivery.count.limit": "7" },
      jobs: [
        { value: "locked", state: "locked", deliveryCount: 1 },
        ...waiting,
        { value: "retried", state: "ready", deliveryCount: 1 },
        { value: "redriven", state: "ready", deliveryCount: 0 },
        { value: "new", state: "ready", deliveryCount: 0 },
      ],
      deadLetters: [{ value: "dead", error: expect.stringContaining("no such mailbox") }],
      redriveProgress: [{ topic: "app.dead", offset: 1 }],
    });
  const before = await stateOf(oldAdmin);

  const key = await oldAdmin.admin.security.createAccessKey("admin");

  const traffic = startTraffic(app);
  await traffic.progress();
  await using admin = await connect(bootstrap, loginOf("admin"));
  async function restart(nodeId: number, signal: "SIGTERM" | "SIGKILL", cli: string): Promise<void> {
    expect(await health()).toMatchObject({ featureLevel });
    await nodes[nodeId - 1]!.stop(signal);
    await nodes[nodeId - 1]!.start(cli);
    await expect.poll(health, patiently).toMatchObject({ underReplicated: { count: 0 } });
    // A restarted node would lead and coordinate nothing.
    await oldAdmin.admin.electLeaders([], "preferred");
    await traffic.progress();
    for (const client of [oldAdmin, admin]) expect(await stateOf(client)).toEqual(before);
  }
  await restart(1, "SIGTERM", currentCli);
  // A kill leaves the journal for the other version to replay.
  await restart(2, "SIGKILL", currentCli);
  await useGatewayQueues(gateways, key);
  await restart(1, "SIGKILL", release.cli);
  await restart(3, "SIGTERM", currentCli);
  await restart(1, "SIGTERM", currentCli);
  await expect.poll(health, patiently).toMatchObject({ featureLevel: supportedFeatureLevels.max });
  await traffic.progress();
  await traffic.finish();
  for (const client of [oldAdmin, admin]) expect(await stateOf(client)).toEqual(before);
  expect((await admin.admin.settings.describe()).filter(({ source }) => source === "cluster")).toEqual([]);

  await using guest = await release.connect(bootstrap, loginOf("guest"));
  await expect(guest.send("app.orders", { value: "x" })).rejects.toMatchObject({
    code: "TOPIC_AUTHORIZATION_FAILED",
  });
  await expect(app.send("app.secret", { value: "x" })).rejects.toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });
  const wrongLogin = { auth: { username: "app", password: passwordOf("guest") } };
  await expect(release.connect(bootstrap, wrongLogin)).rejects.toMatchObject({ code: "SASL_AUTHENTICATION_FAILED" });

  const billing = app.consume("app.orders", { group: "app.billing", from: "earliest", until: "end" });
  expect(await Array.fromAsync(billing, (record) => record.text())).toEqual(["unbilled"]);
  await toCommit.commit();
  await toAbort.abort();

  holder.close();
  await locked.accept();
  expect(await admin.admin.queues.redrive("app.mailer")).toMatchObject({ redriven: 1, more: false });
  const deliveries: [value: string | null, deliveryCount: number][] = [];
  const worker = app.work("app.mail", oneAtATime, (job) => {
    if (deliveries.push([job.text(), job.deliveryCount]) === 4) worker.close();
  });
  await worker;
  expect(deliveries).toEqual([
    ["retried", 2],
    ["redriven", 1],
    ["new", 1],
    ["dead", 1],
  ]);

  const after = {
    ...before,
    offsets: [{ topic: "app.orders", offset: 2 }],
    ledger: ["committed before", "committed after", "behind both"],
    jobs: before.jobs.filter(({ state }) => state === "delayed"),
    deadLetters: [],
    redriveProgress: [{ topic: "app.dead", offset: 2 }],
  };
  await expect.poll(() => stateOf(admin), patiently).toEqual(after);
  // The logs now hold state that both versions wrote, which a restart must load together.
  await Promise.all(nodes.map((node) => node.stop("SIGKILL")));
  await Promise.all(nodes.map((node) => node.start(currentCli)));
  await expect.poll(() => stateOf(admin), patiently).toEqual(after);
});
