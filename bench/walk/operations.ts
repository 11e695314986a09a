// The operations of the walk, each through the interfaces that have it. All can be repeated.

import type { Queue } from "@varve/client";
import { planReplay, runReplay } from "@varve/replay";
import { numbered, order, type Site } from "./site.ts";

export interface Operation {
  readonly name: string;
  /** Whether its input or its result grows with the site. Otherwise its cost should not grow at all. */
  readonly grows?: true;
  /** Each interface gets a name that no call has used before. */
  readonly sdk?: (site: Site, unused: string) => Promise<unknown>;
  /** The arguments of `varve`, which are split at spaces, and its standard input. */
  readonly cli?: (site: Site, unused: string) => string | readonly [string, string];
  /** A path to GET, or a path and a body to POST. */
  readonly http?: (site: Site, unused: string) => string | readonly [string, unknown];
}

const inEuros = 'value.currency=="EUR"';
const whole = { from: "earliest", until: "end" } as const;

async function drain(batches: AsyncIterable<Iterable<unknown>>): Promise<void> {
  for await (const batch of batches) Array.from(batch);
}

/** Starts a worker, adds jobs, waits for their results and stops the worker. */
async function finishJobs(queue: Queue, count: number): Promise<void> {
  const worker = queue.work({ job: () => "done" }, { concurrency: 100 });
  const jobs = await queue.addBulk(numbered(count, (data) => ({ name: "job", data })));
  await Promise.all(jobs.map((job) => job.result()));
  worker.close();
  await worker;
}

const cluster: readonly Operation[] = [
  {
    name: "cluster health",
    grows: true,
    sdk: ({ varve }) => varve.admin.describeHealth(),
    cli: () => "cluster health",
    http: () => "/v1/cluster",
  },
  { name: "list nodes", grows: true, cli: () => "cluster nodes", http: () => "/v1/cluster/nodes" },
  { name: "lag of all groups", grows: true, http: () => "/v1/cluster/lag" },
  {
    name: "list schedules",
    grows: true,
    sdk: ({ varve }) => varve.admin.schedules.list(),
    cli: () => "schedule ls",
    http: () => "/v1/schedules",
  },
  {
    name: "describe a schedule",
    sdk: ({ varve }) => varve.admin.schedules.describe("schedule-0"),
    cli: () => "schedule desc schedule-0",
    http: () => "/v1/schedules/schedule-0",
  },
];

const topics: readonly Operation[] = [
  {
    name: "list topics",
    grows: true,
    sdk: ({ varve }) => varve.admin.listTopics(),
    cli: () => "topic ls",
    http: () => "/v1/topics?details=true",
  },
  {
    name: "create a topic",
    sdk: ({ varve }, name) => varve.admin.createTopic({ name, partitions: 3 }),
    cli: (_, name) => `topic create ${name} --partitions 3`,
    http: (_, name) => ["/v1/topics", { name, partitions: 3 }],
  },
  {
    name: "describe a topic",
    sdk: ({ varve }) => varve.admin.describeTopic("orders"),
    cli: () => "topic desc orders",
    http: () => "/v1/topics/orders",
  },
  {
    name: "describe a wide topic",
    grows: true,
    sdk: ({ varve }) => varve.admin.describeTopic("wide"),
    cli: () => "topic desc wide",
    http: () => "/v1/topics/wide",
  },
  { name: "list the readers of a topic", grows: true, http: () => "/v1/topics/orders/consumers" },
];

const records: readonly Operation[] = [
  {
    name: "send a record",
    sdk: ({ varve }) => varve.send("inbox", order(0)),
    cli: () => ["produce inbox", `${order(0).value}\n`],
    http: () => ["/v1/topics/inbox/records", [order(0)]],
  },
  {
    name: "send in bulk",
    grows: true,
    sdk: ({ varve, sizes }) => varve.send("inbox", numbered(sizes.bulk, order)),
    cli: ({ sizes }) => ["produce inbox", numbered(sizes.bulk, (at) => `${order(at).value}\n`).join("")],
    http: ({ sizes }) => ["/v1/topics/inbox/records", numbered(sizes.bulk, order)],
  },
  {
    name: "send in a transaction",
    sdk: ({ varve }) => varve.transaction((tx) => tx.send("inbox", order(0))),
  },
  {
    name: "read the first records",
    sdk: async ({ varve }) => {
      for await (const _ of varve.consume("orders", whole)) break;
    },
    cli: () => "consume orders --from start -n 50",
    http: () => "/v1/topics/orders/records?from=start&limit=50",
  },
  {
    name: "read a topic",
    grows: true,
    sdk: ({ varve }) => drain(varve.consume("orders", whole).batches()),
    cli: () => "consume orders --from start --format json",
    http: () => "/v1/topics/orders/records?from=start&format=jsonl",
  },
  {
    name: "read a wide topic",
    grows: true,
    sdk: ({ varve }) => drain(varve.consume("wide", whole).batches()),
    cli: () => "consume wide --from start",
    http: () => "/v1/topics/wide/records?from=start&format=jsonl",
  },
  {
    name: "search a topic",
    grows: true,
    sdk: ({ varve }) => runReplay(varve, { topic: "orders", where: inEuros, to: { handler() {} } }),
    cli: () => `consume orders --from start --where ${inEuros}`,
    http: () => `/v1/topics/orders/records?from=start&format=jsonl&filter=${encodeURIComponent(inEuros)}`,
  },
  {
    name: "load a table",
    grows: true,
    sdk: async ({ varve }) => (await varve.table("orders")).close(),
  },
  {
    name: "plan a replay",
    sdk: ({ varve }, topic) => planReplay(varve, { topic: "orders", to: { topic } }),
    cli: (_, name) => `replay plan orders --to-topic ${name}`,
    http: (_, topic) => ["/v1/replays/plan", { topic: "orders", to: { topic } }],
  },
  {
    name: "copy a topic",
    grows: true,
    sdk: ({ varve }, topic) => runReplay(varve, { topic: "orders", to: { topic } }),
    cli: (_, name) => `replay run orders --to-topic ${name} --yes`,
  },
];

const groups: readonly Operation[] = [
  {
    name: "list groups",
    grows: true,
    sdk: ({ varve }) => varve.admin.groups.list(),
    cli: () => "group ls",
    http: () => "/v1/groups",
  },
  {
    name: "describe a group",
    sdk: ({ varve }) => varve.admin.groups.describe("group-0"),
    cli: () => "group desc group-0",
    http: () => "/v1/groups/group-0",
  },
  {
    name: "lag of a wide group",
    grows: true,
    sdk: ({ varve }) => varve.admin.groups.lag("wide"),
    cli: () => "group lag wide",
    http: () => "/v1/groups/wide/lag",
  },
  {
    name: "seek a group",
    sdk: ({ varve }) => varve.admin.groups.seek("group-0", "earliest"),
    cli: () => "group seek group-0 --to start --yes",
    http: () => ["/v1/groups/group-0/seek", { to: "start" }],
  },
  {
    name: "read a wide topic as a new group",
    grows: true,
    sdk: ({ varve }, group) => drain(varve.consume("wide", { ...whole, group }).batches()),
    cli: (_, name) => `consume wide --from start --group ${name}`,
  },
];

const queues: readonly Operation[] = [
  {
    name: "list queues",
    grows: true,
    sdk: ({ varve }) => varve.admin.queues.list(),
    cli: () => "queue ls",
    http: () => "/v1/queues",
  },
  {
    name: "describe a queue",
    sdk: ({ varve }) => varve.admin.queues.describe("backlog"),
    cli: () => "queue desc backlog",
    http: () => "/v1/queues/backlog",
  },
  {
    name: "list the next jobs",
    sdk: ({ varve }) => varve.admin.queues.jobs("backlog", { limit: 50 }),
    cli: () => "queue peek backlog",
    http: () => "/v1/queues/backlog/jobs?limit=50",
  },
  {
    name: "look up the last job",
    sdk: ({ varve, sizes }) => varve.job("backlog", `job-${sizes.jobs - 1}`).status(),
    cli: ({ sizes }) => `job desc backlog job-${sizes.jobs - 1}`,
    http: ({ sizes }) => `/v1/queues/backlog/job?id=job-${sizes.jobs - 1}`,
  },
  {
    name: "look up a dead job",
    sdk: ({ varve }) => varve.job("failing", "job-0").status(),
    cli: () => "job desc failing job-0",
    http: () => "/v1/queues/failing/job?id=job-0",
  },
  {
    name: "search the dead letters for a job",
    sdk: ({ varve }, id) => varve.job("failing", id).status(),
  },
  {
    name: "list the first dead letters",
    sdk: ({ varve }) => varve.admin.queues.deadLetters("failing", { limit: 50 }),
    http: () => "/v1/queues/failing/dead-letters?limit=50",
  },
  {
    name: "count dead letters by error",
    grows: true,
    sdk: ({ varve }) => varve.admin.queues.deadLetterErrors("failing"),
    cli: () => "queue errors failing",
    http: () => "/v1/queues/failing/dead-letters/errors",
  },
  { name: "finish a job in a new queue", sdk: ({ varve }, name) => finishJobs(varve.queue(name), 1) },
  { name: "finish jobs in bulk", grows: true, sdk: ({ varve, sizes }) => finishJobs(varve.queue("bulk"), sizes.bulk) },
];

export const operations: readonly Operation[] = [...cluster, ...topics, ...records, ...groups, ...queues];
