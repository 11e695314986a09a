// A group's handler is wrong for some records for a while. A replay then repairs that, while the group runs on.

import { ClusterError, type ConsumerRecord } from "@varve/client";
import { featureLevels } from "@varve/model";
import { ReplayError, type ReplaySpec, runReplay } from "@varve/replay";
import { sleep } from "@varve/runtime";
import { MemoryFiles } from "../../../../packages/replay/test/memory-files.ts";
import { Ledger, problem } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { asMembers } from "./members.ts";
import { closeAtShutdown, createTopics, groupOptions, removeAll } from "./resources.ts";

const keyCount = 9;
const incidentsMax = 4;

export const repair: Workload = {
  name: "repair",
  guarantee: "one replay has a running group handle every mishandled record again, and no key ends on an old value",
  featureLevel: featureLevels.repairs,
  start: runOf,
};

/** A bad version that has run, and is not repaired yet. */
interface Incident {
  /** A time before that version, on the coordinator's clock. Undefined once the group's history is of no use. */
  fromMs: number | undefined;
  files: MemoryFiles;
}

function runOf(context: RunContext): WorkloadRun {
  const { name, random, costs, nowMs } = context;
  const ledger = new Ledger(context);
  const kind = random.pick(["loop", "partition", "key"] as const);
  /** The application's database. */
  const rows = new Map<string, string>();
  const mishandled = new Set<string>();
  const startedMs = nowMs();
  let incident: Incident | undefined;
  let incidentsLeft = incidentsMax;
  let badUntilMs = 0;

  async function handle({ ports }: Client, record: ConsumerRecord): Promise<void> {
    const [key, value] = [record.keyText()!, record.text()];
    rows.set(key, value);
    ledger.delivered(value);
    if (nowMs() < badUntilMs && key.startsWith("eu") && record.offset % 2 === 0) mishandled.add(value);
    else mishandled.delete(value);
    await sleep(ports.clock, random.pick([0, 0, 20, 300]));
  }

  function join(client: Client, member: Client): Promise<void> {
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
    if (offsets.length === 0 || incidentsLeft === 0) return;
    incidentsLeft -= 1;
    incident = { fromMs: Math.max(...offsets.map(({ commitTimeMs }) => commitTimeMs)), files: new MemoryFiles() };
    badUntilMs = nowMs() + random.integer(500, 4_000);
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
      await runReplay(varve, { ...spec, stateDirectory: "state" }, { ports: files, signal });
      incident = undefined;
    } catch (error) {
      files.endProcess();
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
    setUp: (client) => createTopics(client, [name], { "retention.ms": -1 }),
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
      const records = await Array.fromAsync(varve.consume(name, { from: "earliest", until: "end" }));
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
        ...problem("keys end on an old value", stale),
      ];
    },
    remove: (client) => removeAll(client, name),
  };
}
