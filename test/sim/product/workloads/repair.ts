// The handler of a group or queue is wrong for some records for a while. A replay then repairs that, while it runs on.

import { ClusterError, type ConsumerRecord } from "@varve/client";
import { featureLevels } from "@varve/model";
import { ReplayError, type ReplaySpec, runReplay } from "@varve/replay";
import { sleep } from "@varve/runtime";
import { MemoryFiles } from "../../../../packages/replay/test/memory-files.ts";
import { Ledger, problem } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { asMembers } from "./members.ts";
import { closeAtShutdown, createTopics, groupOptions, queuePolicy, removeAll } from "./resources.ts";

const keyCount = 9;
const incidentsMax = 4;
/** The key of the jobs that are cancelled before they are due. A repair selects them, and must not run them. */
const cancelledKey = "eu-cancelled";
const yearMs = 365 * 24 * 3_600_000;

export const repair: Workload = {
  name: "repair",
  guarantee: "one replay has a running group handle every mishandled record again, and no key ends on an old value",
  featureLevel: featureLevels.repairs,
  start: (context) => runOf(context, context.random.pick(["loop", "partition", "key"] as const)),
};

export const queueRepair: Workload = {
  name: "queue-repair",
  guarantee: "one replay has a running queue run every mishandled job again, and no key ends on an old value",
  featureLevel: featureLevels.repairs,
  start: (context) => runOf(context, "queue"),
};

/** A bad version that has run, and is not repaired yet. */
interface Incident {
  /** A time before that version, on the coordinator's clock. Undefined once the group's history is of no use. */
  fromMs: number | undefined;
  files: MemoryFiles;
}

function runOf(context: RunContext, kind: "loop" | "partition" | "key" | "queue"): WorkloadRun {
  const { name, random, costs, nowMs } = context;
  const ledger = new Ledger(context);
  /** The application's database. */
  const rows = new Map<string, string>();
  const mishandled = new Set<string>();
  const revived: string[] = [];
  const startedMs = nowMs();
  let incident: Incident | undefined;
  let incidentsLeft = incidentsMax;
  let badUntilMs = 0;

  async function handle({ ports }: Client, record: ConsumerRecord): Promise<void> {
    const [key, value] = [record.keyText()!, record.text()];
    if (key === cancelledKey) return void revived.push(String(record.offset));
    if (kind === "queue" && random.chance(0.1)) {
      await sleep(ports.clock, random.pick([0, 300, 2_000]));
      throw new Error("the database has timed out");
    }
    rows.set(key, value);
    ledger.delivered(value);
    if (nowMs() < badUntilMs && key.startsWith("eu") && record.offset % 2 === 0) mishandled.add(value);
    else mishandled.delete(value);
    await sleep(ports.clock, random.pick([0, 0, 20, 300]));
  }

  function join(client: Client, member: Client): Promise<void> {
    if (kind === "queue") {
      const options = { ...queuePolicy, group: name, orderBy: "key", concurrency: 4, onError() {} } as const;
      const worker = client.varve.work(name, options, (job) => handle(client, job));
      return closeAtShutdown(member, worker, worker);
    }
    const options = { ...groupOptions, group: name, from: "earliest" } as const;
    if (kind !== "loop") {
      const run = client.varve.run(name, { ...options, orderBy: kind, concurrency: 4 }, (one) => handle(client, one));
      return closeAtShutdown(member, run, run);
    }
    const consumer = client.varve.consume(name, options);
    const consume = async () => {
      for await (const record of consumer) await handle(client, record);
    };
    return closeAtShutdown(member, consumer, consume());
  }

  async function deployBadVersion({ varve, signal }: Client): Promise<void> {
    const offsets = await varve.admin.groups.offsets(name, { signal });
    if ((offsets.length === 0 && kind !== "queue") || incidentsLeft === 0) return;
    incidentsLeft -= 1;
    const fromMs = kind === "queue" ? undefined : Math.max(...offsets.map(({ commitTimeMs }) => commitTimeMs));
    incident = { fromMs, files: new MemoryFiles() };
    badUntilMs = nowMs() + random.integer(500, 4_000);
    if (kind !== "queue") return;
    const { partition, offset } = await varve.send(name, { key: cancelledKey, value: "" }, { delayMs: yearMs });
    await varve.job(name, { topic: name, partition, offset }).cancel({ signal });
  }

  /** Runs the repair, whose process may be killed at any write of its checkpoint. */
  async function runRepair({ varve, signal }: Client, open: Incident): Promise<void> {
    const { fromMs, files } = open;
    const bounds = fromMs === undefined ? {} : { handledBy: name, from: { timestamp: Math.floor(fromMs) } };
    const spec: ReplaySpec = {
      topic: name,
      ...bounds,
      where: 'key.startsWith("eu") && offset % 2 == 0',
      to: { group: name },
    };
    files.changesLeft = random.pick([random.below(20), Number.POSITIVE_INFINITY]);
    try {
      // A repair does not repeat a job whose ack from the bad version is still on its way.
      const started = kind === "queue" ? await varve.admin.queues.peek(name, { limit: 1_000, signal }) : [];
      if (started.some((job) => job.deliveryCount > 0 && mishandled.has(job.record.text()))) return;
      await runReplay(varve, { ...spec, stateDirectory: "state" }, { ports: files, signal });
      incident = undefined;
    } catch (error) {
      files.endProcess();
      if (String(error).includes("the filter selects no record")) incident = undefined;
      // Another cluster has neither the repair nor the group's history.
      const isLost =
        error instanceof ReplayError
          ? error.kind !== "locked"
          : error instanceof ClusterError && error.code === "OFFSET_OUT_OF_RANGE";
      if (isLost) Object.assign(open, { fromMs: undefined, files: new MemoryFiles() });
    }
  }

  async function operate(client: Client): Promise<void> {
    const { ports, signal } = client;
    while (!signal.aborted && (incident !== undefined || incidentsLeft > 0)) {
      await sleep(ports.clock, random.below(3_000), signal).catch(() => {});
      if (incident === undefined) await deployBadVersion(client).catch(() => {});
      else if (nowMs() >= badUntilMs) await runRepair(client, incident);
    }
  }

  return {
    async setUp(client) {
      await createTopics(client, [name], { "retention.ms": -1 });
      if (kind === "queue") await client.varve.admin.queues.create(name, { topics: [name], orderBy: "key" });
    },
    write: ({ varve }) =>
      ledger.write((value) => {
        const number = random.below(keyCount);
        return varve.send(name, { key: `${number % 3 === 0 ? "us" : "eu"}-${number}`, value });
      }),
    serve: (client) => Promise.all([asMembers(client, (member) => join(client, member)), operate(client)]),
    async finish() {
      incidentsLeft = 0;
      if (incident !== undefined) throw new Error("the repair has not ended");
    },
    async check({ varve }) {
      const all = await Array.fromAsync(varve.consume(name, { from: "earliest", until: "end" }));
      const records = all.filter((record) => record.keyText() !== cancelledKey);
      const values = records.map((record) => record.text());
      const newest = new Map(records.map((record) => [record.keyText()!, record.text()]));
      // A row may hold a record that the log has lost since.
      const hasOrder = !costs.mayReorderKeys && !costs.hasLostSince(startedMs);
      const stale = [...newest].filter(([key, value]) => hasOrder && rows.get(key) !== value).map(([key]) => key);
      return [
        ...ledger.checkStored(values),
        ...ledger.checkDelivered(values),
        ...problem(
          "mishandled records were not repaired",
          values.filter((value) => mishandled.has(value)),
        ),
        ...problem("a repair ran cancelled jobs", revived),
        ...problem("keys end on an old value", stale),
      ];
    },
    remove: (client) => removeAll(client, name),
  };
}
