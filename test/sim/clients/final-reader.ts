// After the faults are healed, reads every topic from start to end and records each log's bounds.

import type { Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import type { World } from "@varve/sim";
import type { Key } from "../../support/workload/history.ts";
import type { ClientContext } from "./client.ts";
import { SimClient } from "./client.ts";
import { connectWithRetry } from "./producer.ts";
import { checkCorruption, Reads, recordSkip } from "./reads.ts";
import { complete, invoke, type SharedState } from "./shared-state.ts";
import type { Topic } from "./topics.ts";

export class FinalReader {
  readonly #client: SimClient;

  constructor(world: World, shared: SharedState) {
    this.#client = new SimClient("finale", world, shared, async (context) => {
      const varve = await connectWithRetry(context);
      for (const topic of shared.topics.all) await readAll(context, varve, topic);
      await varve.close();
    });
  }

  start(): void {
    this.#client.start();
  }

  get isDone(): boolean {
    return this.#client.isDone;
  }
}

async function readAll(context: ClientContext, varve: Varve, topic: Topic): Promise<void> {
  while (!(await readFromStart(context, varve, topic)));
  await listBounds(context, varve, topic);
}

/** @returns false if retention overtook the reader, in which case the read must be repeated. */
async function readFromStart(context: ClientContext, varve: Varve, topic: Topic): Promise<boolean> {
  const { shared, process } = context;
  const { name } = topic.plan;
  const assignment = { f: "assign", value: topic.keys, from: { kind: "earliest" } } as const;
  invoke(shared, process, assignment);
  const skips: (() => void)[] = [];
  const consumer = varve.consume(name, {
    from: "earliest",
    until: "end",
    partitions: topic.keys.map((_, partition) => partition),
    onDamaged: (error) => {
      checkCorruption(shared, topic, error);
      skips.push(() => recordSkip(shared, process, topic.keys[error.partition] as Key, error));
      return "skip";
    },
  });
  await consumer.ready();
  complete(shared, process, "ok", assignment);
  invoke(shared, process, { f: "poll", isFinal: true, value: [] });
  const reads = new Reads(shared, (_, partition) => topic.keys[partition] as Key);
  for (const key of topic.keys) reads.expect(key);
  try {
    for await (const record of consumer) reads.add(record);
  } catch (error) {
    if (!topic.plan.isRetained || !(error instanceof ClusterError) || error.code !== "OFFSET_OUT_OF_RANGE") throw error;
    shared.world.trace.count("finale.overtaken");
    complete(shared, process, "info", { f: "poll", isFinal: true, value: reads.polled }, error.code);
    return false;
  }
  complete(shared, process, "ok", { f: "poll", isFinal: true, value: reads.polled });
  for (const skip of skips) skip();
  return true;
}

async function listBounds({ shared, process }: ClientContext, varve: Varve, topic: Topic): Promise<void> {
  const empty = topic.keys.map((key) => ({ key, logStart: null, highWatermark: null }));
  invoke(shared, process, { f: "list-offsets", value: empty });
  const starts = await varve.admin.listOffsets(topic.plan.name, "earliest");
  const ends = await varve.admin.listOffsets(topic.plan.name, "latest");
  const value = topic.keys.map((key, at) => ({
    key,
    logStart: starts[at]?.offset ?? null,
    highWatermark: ends[at]?.offset ?? null,
  }));
  complete(shared, process, "ok", { f: "list-offsets", value });
}
