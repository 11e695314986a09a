// The module in real Nest applications.

import { Global, Inject, Logger, Scope, UseFilters, UseGuards, UseInterceptors, UsePipes } from "@nestjs/common";
import { LazyModuleLoader, NestFactory, REQUEST } from "@nestjs/core";
import { ClusterError, defineQueue, topic, Varve } from "@varve/client";
import { InjectQueue, OnJob, OnRecord, VarveHealth, VarveModule } from "@varve/nestjs";
import { startCluster } from "@varve/testing";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { Shutdown } from "../src/shutdown.ts";
import { logged, moduleOf, patiently, provider, startApplication } from "./application.ts";

const cluster = await startCluster({ brokers: 1, ports: true });
const varve = await cluster.connect();
afterAll(() => cluster[Symbol.asyncDispose]());
const jobs = { confirm: z.object({ to: z.string() }), remind: z.object({ to: z.string() }) };

const start = (providers, options = {}, imports = []) =>
  startApplication(providers, { bootstrap: cluster.bootstrap, ...options }, imports);

test("a record's handler adds a job through an injected queue, and the job's handler runs it", async () => {
  const orders = topic("orders", z.object({ to: z.string() }));
  const mail = defineQueue("mail", { jobs });
  await varve.admin.createTopic(orders);
  await varve.send(orders, { value: { to: "ada" } });
  class Mail {
    sent = [];
    constructor(queue) {
      this.queue = queue;
    }
    async ordered({ value }) {
      await this.queue.add("confirm", value);
    }
    confirm({ data }) {
      this.sent.push(data.to);
    }
  }
  const methods = {
    ordered: OnRecord(orders, { group: "confirmations", from: "earliest" }),
    confirm: OnJob(mail, "confirm"),
  };
  const app = await start([], {}, [moduleOf({ providers: [provider(Mail, methods, [InjectQueue(mail)])] })]);
  await expect.poll(() => app.get(Mail).sent, patiently).toEqual(["ada"]);
  expect(await app.get(VarveHealth).check("varve", 60_000)).toEqual({ varve: { status: "up" } });
});

test("a queue's handlers share one worker, whose options the module overrides", async () => {
  const queue = defineQueue("shared", { jobs });
  const gate = Promise.withResolvers();
  let running = 0;
  class Slow {
    async confirm() {
      running += 1;
      await gate.promise;
    }
    remind() {
      return this.confirm();
    }
  }
  for (const name of ["confirm", "remind", "confirm", "remind"]) await varve.queue(queue).add(name, { to: "ada" });
  const methods = { confirm: OnJob(queue, "confirm", { concurrency: 1 }), remind: OnJob(queue, "remind") };
  await start([provider(Slow, methods)], { workerOptions: { shared: { concurrency: 3, prefetch: 0 } } });
  await expect.poll(() => running, patiently).toBe(3);
  expect(await varve.queue(queue).counts()).toMatchObject({ waiting: 1 });
  gate.resolve();
});

test("only the listed workers run", async () => {
  const [listed, other] = ["listed", "other"].map((name) => defineQueue(name, { jobs }));
  class Both {
    first() {}
    second() {}
  }
  provider(Both, { first: OnJob(listed, "confirm"), second: OnJob(other, "confirm") });
  for (const queue of [other, listed]) await varve.queue(queue).add("confirm", { to: "ada" });
  await start([Both], { workers: false });
  await start([Both], { workers: ["listed"] });
  await cluster.drained("listed");
  expect(await varve.queue(other).counts()).toMatchObject({ waiting: 1 });
});

test("a running job ends, and can add a job, before any other provider shuts down", async () => {
  const queue = defineQueue("closing", { jobs });
  const events = [];
  const [running, closing] = [Promise.withResolvers(), Promise.withResolvers()];
  class Database {
    onApplicationBootstrap() {
      events.push("database ready");
    }
    onModuleDestroy() {
      events.push("database closed");
    }
  }
  class LastWords {
    constructor(client) {
      this.client = client;
    }
    async onApplicationShutdown() {
      await this.client.queue(queue).add("remind", { to: "operator" });
    }
  }
  class Worker {
    constructor(injected) {
      this.queue = injected;
    }
    async confirm() {
      running.resolve();
      await closing.promise;
      await this.queue.add("remind", { to: "ada" });
      events.push("job done");
    }
  }
  await varve.queue(queue).add("confirm", { to: "ada" });
  const shared = moduleOf({ providers: [provider(LastWords, {}, [Inject(Varve)])] });
  Global()(shared);
  const root = moduleOf({
    imports: [shared, VarveModule.forRoot({ bootstrap: cluster.bootstrap })],
    providers: [provider(Database), provider(Worker, { confirm: OnJob(queue, "confirm") }, [InjectQueue(queue)])],
  });
  const app = await NestFactory.createApplicationContext(root, { logger: false });
  await running.promise;
  const closed = app.close();
  setImmediate(closing.resolve);
  await closed;
  expect(events).toEqual(["database ready", "job done", "database closed"]);
  expect(await varve.queue(queue).counts()).toMatchObject({ waiting: 2 });
});

test("a request-scoped provider is created for each job, which is its request", async () => {
  const queue = defineQueue("scoped", { jobs });
  const seen = [];
  class PerJob {
    constructor(request) {
      this.request = request;
    }
    confirm() {
      seen.push(this.request.data.to);
    }
  }
  await start([provider(PerJob, { confirm: OnJob(queue, "confirm") }, [Inject(REQUEST)], { scope: Scope.REQUEST })]);
  for (const to of ["ada", "grace"]) await varve.queue(queue).add("confirm", { to });
  await expect.poll(() => seen, patiently).toEqual(["ada", "grace"]);
});

test("a request-scoped factory's handlers run if its token is their class", async () => {
  const queue = defineQueue("factory", { jobs });
  const seen = [];
  class Made {
    confirm({ data }) {
      seen.push(data.to);
    }
  }
  provider(Made, { confirm: OnJob(queue, "confirm") });
  await start([{ provide: Made, useFactory: () => new Made(), scope: Scope.REQUEST }]);
  await varve.queue(queue).add("confirm", { to: "ada" });
  await expect.poll(() => seen, patiently).toEqual(["ada"]);
});

test("each class whose handlers get no worker is reported, also one of a lazy module", async () => {
  const warnings = logged("warn");
  const [Served, Hidden, Lazy] = [class Served {}, class Hidden {}, class Lazy {}];
  const mark = (type) => provider(type, { confirm: OnJob(defineQueue(type.name, { jobs }), "confirm") });
  class Heir extends mark(Served) {}
  mark(Hidden);
  const hidden = { provide: "hidden", useFactory: () => new Hidden(), scope: Scope.REQUEST };
  const app = await start([Heir, hidden], { workers: false });
  await app.get(LazyModuleLoader).load(() => moduleOf({ providers: [mark(Lazy)] }));
  const reported = warnings().flatMap((text) => /handlers of (Served|Hidden|Lazy) do not run/.exec(text)?.[1] ?? []);
  expect(reported).toEqual(["Hidden", "Lazy"]);
});

test("declared topics are created once a broker responds, and their handlers then run", async () => {
  await using late = await startCluster({ brokers: 1, ports: true });
  late.kill(1);
  const events = topic("events", z.string());
  const seen = [];
  class Reader {
    read({ value }) {
      seen.push(value);
    }
  }
  provider(Reader, { read: OnRecord(events, { group: "readers", from: "earliest" }) });
  const warnings = logged("warn");
  const topics = [{ name: events, partitions: 2 }, "plain", topic("typed", z.string())];
  const app = await start([Reader], { bootstrap: late.bootstrap, topics, client: { requestTimeoutMs: 1_000 } });
  await expect.poll(warnings, patiently).toContainEqual(expect.stringContaining("cannot create topic events yet"));
  await late.restart(1);
  const client = await late.connect();
  const partitions = async () => (await client.admin.listTopics()).map((each) => [each.name, each.partitionCount]);
  const any = expect.any(Number);
  await expect
    .poll(async () => Object.fromEntries(await partitions()), patiently)
    .toMatchObject({ events: 2, plain: any, typed: any });
  await client.send(events, { value: "first" });
  await expect.poll(() => seen, patiently).toEqual(["first"]);
  await app.close();
}, 60_000);

test("a handler waits for a missing topic, and says so", async () => {
  const warnings = logged("warn");
  const seen = [];
  class Early {
    read(record) {
      seen.push(record.text());
    }
  }
  provider(Early, { read: OnRecord("later", { group: "early", from: "earliest" }) });
  await start([Early], { client: { unknownTopicMs: 0 } });
  await expect.poll(warnings, patiently).toContainEqual(expect.stringMatching(/^group early waits for a topic.*later/));
  await varve.admin.createTopic({ name: "later" });
  await varve.send("later", { value: "first" });
  await expect.poll(() => seen, patiently).toEqual(["first"]);
});

test("an application starts and stops while no broker responds, and its health says so", async () => {
  const queue = defineQueue("absent", { jobs });
  class Idle {
    confirm() {}
  }
  await using stopped = await startCluster({ brokers: 1, ports: true });
  stopped.kill(1);
  const app = await start([provider(Idle, { confirm: OnJob(queue, "confirm") })], { bootstrap: stopped.bootstrap });
  expect(await app.get(VarveHealth).check("varve", 50)).toMatchObject({ varve: { status: "down" } });
  await app.close();
});

test("while the cluster is down, a shutdown waits for the handlers, but not for their commit and ack", async () => {
  await using failing = await startCluster({ brokers: 1, ports: true });
  const client = await failing.connect();
  const queue = defineQueue("stranded", { jobs });
  await client.admin.createTopic({ name: "orders" });
  await client.send("orders", { value: "ada" });
  await client.queue(queue).add("confirm", { to: "ada" });
  const [events, gate] = [[], Promise.withResolvers()];
  class Busy {
    async handle() {
      events.push("started");
      await gate.promise;
      events.push("done");
    }
    confirm() {
      return this.handle();
    }
    onModuleDestroy() {
      events.push("destroyed");
    }
  }
  // Without the module's check, the worker would wait an hour for its ack, and the group's last commit would fail.
  const methods = {
    handle: OnRecord("orders", { group: "stranded.orders", from: "earliest" }),
    confirm: OnJob(queue, "confirm", { closeTimeoutMs: 3_600_000 }),
  };
  const app = await start([provider(Busy, methods)], { bootstrap: failing.bootstrap });
  await expect.poll(() => events, patiently).toEqual(["started", "started"]);
  failing.kill(1);
  const closed = app.close();
  setImmediate(gate.resolve);
  await closed;
  expect(events).toEqual(["started", "started", "done", "done", "destroyed"]);
  expect(app.get(Varve).isClosed).toBe(true);
}, 60_000);

test("a shutdown logs the error of every worker, also of one that fails after it has stopped waiting", async () => {
  const logged = vi.spyOn(Logger.prototype, "error").mockImplementation(() => {});
  onTestFinished(() => logged.mockRestore());
  const describeCluster = () => Promise.reject(new ClusterError("NETWORK_EXCEPTION", "no broker responds"));
  const workers = [Promise.withResolvers(), Promise.withResolvers()];
  const runs = workers.map(({ promise }) => Object.assign(promise, { close() {} }));
  const [early, late] = [new Error("early"), new Error("late")];
  workers[0].reject(early);
  await new Shutdown({ admin: { describeCluster } }).stopWorkers(runs);
  workers[1].reject(late);
  // The workers that the previous test has left may log their errors meanwhile.
  const own = () => logged.mock.calls.filter(([error]) => error === early || error === late);
  await expect.poll(own, patiently).toEqual([[early], [late]]);
});

const conflicts = defineQueue("conflicts", { jobs });
test.for([
  { a: OnJob(conflicts, "confirm"), b: OnJob(conflicts, "confirm"), error: "Two.a and Two.b would compete" },
  { a: OnRecord("x", { group: "g" }), b: OnRecord("y", { group: "g" }), error: "would compete as g" },
  { a: OnJob(conflicts, "confirm"), b: OnJob(defineQueue("conflicts"), "remind"), error: "must share one definition" },
  {
    a: OnJob(conflicts, "confirm", { concurrency: 1 }),
    b: OnJob(conflicts, "remind", { concurrency: 2 }),
    error: "different values for concurrency",
  },
  { a: OnJob(conflicts, "confrim"), error: "confrim" },
  {
    a: OnJob(conflicts, "confirm"),
    options: { workers: ["conflict"] },
    error: "no handler has the queue or group conflict;",
  },
  { options: { workers: "false" }, error: "workers must be true, false" },
  { options: { topics: "orders" }, error: "topics must be a list" },
  { options: { topics: [undefined] }, error: "topics must be a list of names" },
  { options: { database: {} }, error: "database must come from postgres" },
  { options: { worker: false }, error: "there is no option worker" },
])("the bootstrap fails with $error", async ({ options, error, ...methods }) => {
  class Two {
    a() {}
    b() {}
  }
  await expect(start([provider(Two, methods)], options)).rejects.toThrow(error);
});

const enhancer = { canActivate() {}, intercept() {}, transform() {}, catch() {} };
test.for([UseGuards, UseInterceptors, UsePipes, UseFilters].map((use) => ({ use, name: use.name })))(
  "@$name fails the bootstrap on a handler or its provider, but not on its controller",
  async ({ use, name }) => {
    const marked = () =>
      provider(
        class Enhanced {
          confirm() {}
        },
        { confirm: OnJob(conflicts, "confirm") },
      );
    const [onMethod, onClass] = [marked(), marked()];
    use(enhancer)(onMethod.prototype, "confirm", Object.getOwnPropertyDescriptor(onMethod.prototype, "confirm"));
    use(enhancer)(onClass);
    for (const type of [onMethod, onClass])
      await expect(start([type])).rejects.toThrow(`@${name} has no effect on the handler Enhanced.confirm`);
    await start([], { workers: false }, [moduleOf({ controllers: [onClass] })]);
  },
);
