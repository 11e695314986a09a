// A plain replay is killed while its checkpoint omits records. The source may lose its oldest ones before the resume.

import { type ConsumerRecord, toOffset } from "@varve/client";
import { type ReplaySpec, runReplay } from "@varve/replay";
import { sleep } from "@varve/runtime";
import { MemoryFiles } from "../../../../packages/replay/test/memory-files.ts";
import { problem } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { createTopics, partitions, read } from "./resources.ts";
import { inRounds, type Round, repeatIf, type Step } from "./rounds.ts";

export const resumedReplay: Workload = {
  ...inRounds({
    name: "resumed-replay",
    guarantee:
      "the copy has each record once and in order, as many as the replay reports, and lacks only those that the source has deleted",
    stepsOf,
  }),
  config: () => ({ "log.retention.check.interval.ms": 1_000 }),
};

/** The target's size limit fits about eight records, so a partition's 60 take more than one step. */
const [recordCount, batchBytes] = [60 * partitions, 300];

const numberOf = (record: ConsumerRecord) => Number(record.text().slice("order ".length));

function stepsOf({ name, random, report }: Round): Step[] {
  const [from, to] = [`${name}.source`, `${name}.copy`];
  const ports = new MemoryFiles();
  const spec: ReplaySpec = { topic: from, to: { topic: to }, stateDirectory: "state", skipExpired: true };
  const removal = random.pick(["none", "retention", "deleteRecords"]);
  /** The number of records that are written first, into segments of their own. */
  const oldCount = random.integer(1, 40) * partitions;
  let source: ConsumerRecord[] = [];
  let writeCount = 0;
  let reportedCount = 0;
  /** The killed run's last request, which the network has yet to deliver. */
  let late: Parameters<Client["varve"]["raw"]["append"]>[0] = [];

  async function write({ varve }: Client, count: number): Promise<void> {
    const records = Array.from({ length: count }, (_, at) => {
      const partition = at % partitions;
      return { key: `key${partition}`, value: `order ${++writeCount}`.padEnd(16), partition };
    });
    // The id fences an earlier attempt, whose records could otherwise arrive after the replay has begun.
    await varve.transaction((tx) => tx.send(from, records), { id: name, timeoutMs: 5_000 });
  }

  async function runUntilKilled(client: Client): Promise<void> {
    const varve = await client.operator!.connect();
    const append = varve.raw.append.bind(varve.raw);
    let requestsLeft = random.below(5);
    varve.raw.append = (batches, signal) => {
      if (requestsLeft-- > 0) return append(batches, signal);
      late = batches.map((each) => ({ ...each, batch: new Uint8Array(each.batch) }));
      ports.changesLeft = 0;
      return Promise.reject(new Error("a planned kill"));
    };
    startProcess();
    try {
      await runReplay(varve, spec, { ports });
    } catch (error) {
      if (requestsLeft >= 0) throw error;
      if (random.chance(0.5)) ports.losePower(random.chance(0.5));
    } finally {
      await varve.close();
    }
  }

  async function removeOldRecords({ varve: { admin }, ports: { clock }, signal }: Client): Promise<void> {
    if (removal === "retention") {
      // This limit spares only the last segment.
      await admin.alterConfigs(from, { set: { "retention.bytes": 100 } });
      await sleep(clock, 2_000, signal);
    } else if (removal === "deleteRecords") {
      // The deletion ends near the batch that was in flight.
      for (const { partition, offset } of (await admin.listOffsets(to, "latest")).slice(0, partitions)) {
        const before = toOffset(Math.min(offset! + random.below(12), recordCount / partitions));
        await admin.deleteRecords(from, [{ partition, before }]);
      }
    }
  }

  async function resume({ varve, ports: { clock } }: Client): Promise<void> {
    startProcess();
    // The leader rejects the request if the resumed run has used its sequence for other records.
    const delivery = sleep(clock, random.below(200))
      .then(() => varve.raw.append(late))
      .catch(() => {});
    const [result] = await Promise.all([runReplay(varve, spec, { ports }), delivery]);
    reportedCount = result.written;
  }

  function startProcess(): void {
    ports.endProcess();
    ports.changesLeft = Number.POSITIVE_INFINITY;
  }

  async function check(client: Client): Promise<void> {
    const copies = await read(client, to);
    const values = copies.map((record) => record.text());
    const starts = await client.varve.admin.listOffsets(from, "earliest");
    const kept = source.filter(({ partition, offset }) => offset >= starts[partition]!.offset!);
    const missing = kept.map((record) => record.text()).filter((value) => !values.includes(value));
    const misplaced = [...Map.groupBy(copies, (record) => record.keyText()).values()].flatMap((records) =>
      records.filter((record, at) => at > 0 && numberOf(record) <= numberOf(records[at - 1]!)).map(numberOf),
    );
    const miscounts = copies.length === reportedCount ? [] : [`${reportedCount} for ${copies.length}`];
    report([
      ...problem("records are missing", missing),
      ...problem("records repeat or are out of order", misplaced),
      ...problem("the replay reports a wrong count", miscounts),
    ]);
  }

  return [
    async (client) => {
      await createTopics(client, [from], { "segment.ms": 1_000 });
      await createTopics(client, [to], { "max.message.bytes": batchBytes });
      await write(client, oldCount);
      await sleep(client.ports.clock, 1_500, client.signal);
    },
    (client) => write(client, recordCount - oldCount),
    async (client) => {
      source = await read(client, from);
      // A commit resolves before its markers are written.
      const last = source.filter((record) => numberOf(record) > writeCount - partitions);
      repeatIf(last.length < partitions ? ["the last records are not readable yet"] : []);
    },
    runUntilKilled,
    removeOldRecords,
    resume,
    check,
  ];
}
