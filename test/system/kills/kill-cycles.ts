// Repeatedly SIGKILLs a real broker with requests in flight, and resends unacked batches as an
// idempotent producer does. Every acked record must be stored exactly once. Some kills hit direct commits,
// and some follow a return from them to the journal.
// Usage: node test/system/kills/kill-cycles.ts --cycles 200

import type { ProduceResult } from "@varve/api";
import { ClusterError, type Offset, type PartitionId, toOffset } from "@varve/model";
import { BatchBuilder, batchSize, readRecords } from "@varve/record";
import { nodeClock, nodeCompression } from "@varve/runtime/node";
import { type GrpcCaller, grpcCaller, loadGrpcNetwork, type ProduceCall } from "@varve/transport-grpc";
import { countOf, parseFlags } from "../../support/flags.ts";
import { type ServerProcess, startServer } from "../../support/processes/server-process.ts";
import { freeAddresses } from "../../support/processes/versioned-node.ts";

const partitionCount = 3;
/** Minimum requests in flight at each kill, over all partitions. */
export const inFlightMin = 32;
const inFlightMax = 64;
const recordsPerBatch = 4;
const smallValueBytes = 700;
/** One batch of these switches its partition to direct commits. */
const bulkValueBytes = 100_000;
/** What the cycles produce, in turn. */
const loads = ["small", "bulk", "small", "small", "small after bulk"] as const;
/** In a bulk load, one in this many batches is bulk. */
const bulkInterval = 16;
/** Small commits after which a partition must be back in the journal. */
const switchCommitsMax = 20;
/** The broker deduplicates only a producer's last five batches per partition. */
const unackedPerProducerMax = 5;
const producersPerPartition = Math.ceil(inFlightMax / partitionCount / unackedPerProducerMax) + 1;
const callTimeoutMs = 30_000;
/** `callTimeoutMs` bounds each call. */
const neverAborted = new AbortController().signal;

export interface KillReport {
  cycles: number;
  acked: number;
  unacked: number;
  /** Unacked batches that the broker had stored before the kill. */
  recovered: number;
  /** Times that the metrics showed a switch to direct commits and back. */
  switches: number;
  lost: number;
  duplicated: number;
}

/** An idempotent producer for one partition. */
interface Producer {
  readonly id: PartitionId;
  readonly producerId: number;
  nextSequence: number;
  /** In send order. */
  unacked: Batch[];
}

interface Batch {
  readonly producer: Producer;
  readonly firstValue: number;
  readonly bytes: Uint8Array;
  baseOffset: Offset | undefined;
}

export async function killCycles(
  cycles: number,
  random: () => number,
  progress: (line: string) => void,
): Promise<KillReport> {
  const report: KillReport = { cycles: 0, acked: 0, unacked: 0, recovered: 0, switches: 0, lost: 0, duplicated: 0 };
  const server = await startServer();
  try {
    const run = await KillRun.start(server, report);
    for (; report.cycles < cycles; report.cycles += 1) {
      await run.cycle(random);
      if ((report.cycles + 1) % 20 === 0)
        progress(`${report.cycles + 1} cycles, ${report.acked} acked, ${report.unacked} unacked`);
    }
    await run.checkAll();
    return report;
  } finally {
    await server.stop();
  }
}

class KillRun {
  readonly #server: ServerProcess;
  readonly #report: KillReport;
  readonly #network: Awaited<ReturnType<typeof loadGrpcNetwork>>;
  #caller: GrpcCaller;
  #producers: Producer[] = [];
  #nextValue = 0;
  /** The acked position of each record, by value. */
  readonly #acked = new Map<number, { readonly partition: number; readonly offset: number }>();
  #topicId: PartitionId["topicId"] | undefined;

  private constructor(server: ServerProcess, report: KillReport, network: Awaited<ReturnType<typeof loadGrpcNetwork>>) {
    this.#server = server;
    this.#report = report;
    this.#network = network;
    this.#caller = this.#connect();
  }

  static async start(server: ServerProcess, report: KillReport): Promise<KillRun> {
    const run = new KillRun(server, report, await loadGrpcNetwork());
    const topic = {
      name: "killed",
      partitionCount,
      replicationFactor: 1,
      config: new Map([["segment.bytes", "1MiB"]]),
    };
    const [created] = await run.#caller.admin.createTopics([topic], false, neverAborted);
    if (created?.kind !== "ok") throw new Error(`no topic: ${created?.failure.message}`);
    run.#topicId = created.value.topicId;
    for (let number = 0; number < partitionCount * producersPerPartition; number += 1) {
      const { producerId } = await run.#caller.admin.initProducerId(neverAborted);
      run.#producers.push({ id: run.#partition(number % partitionCount), producerId, nextSequence: 0, unacked: [] });
    }
    return run;
  }

  /** Produces for a random time, kills and restarts the broker, and resends the unacked batches. */
  async cycle(random: () => number): Promise<void> {
    const loadOf = (cycle: number) => loads[cycle % loads.length]!;
    const load = loadOf(this.#report.cycles);
    if (load === "small after bulk") await this.#switchToDirectAndBack();
    const inDoubt = await this.#produceUntilKilled(random, load === "bulk");
    this.#report.unacked += inDoubt.length;
    const needsMetrics = loadOf(this.#report.cycles + 1) === "small after bulk";
    this.#server.httpAddress = needsMetrics ? (await freeAddresses(1))[0]! : "";
    await this.#server.start();
    await this.#caller.close();
    this.#caller = this.#connect();
    const before = await this.#ends();
    await this.#sendAll(inDoubt);
    for (const { baseOffset, producer } of inDoubt) {
      if (baseOffset !== undefined && baseOffset < before[producer.id.partition]!) this.#report.recovered += 1;
    }
  }

  /** Counts the acked records that are missing, moved or duplicated. */
  async checkAll(): Promise<void> {
    const seen = new Map<number, number>();
    for (let partition = 0; partition < partitionCount; partition += 1) {
      for await (const { value, offset } of this.#records(partition)) {
        seen.set(value, (seen.get(value) ?? 0) + 1);
        const promised = this.#acked.get(value);
        if (promised !== undefined && (promised.partition !== partition || promised.offset !== offset))
          this.#report.lost += 1;
      }
    }
    for (const value of this.#acked.keys()) if (!seen.has(value)) this.#report.lost += 1;
    for (const count of seen.values()) if (count > 1) this.#report.duplicated += count - 1;
  }

  async #switchToDirectAndBack(): Promise<void> {
    const directCommitsAfter = async (valueBytes: number) => {
      await this.#sendAll([this.#batch(this.#producers[0]!, valueBytes)]);
      const metrics = await (await fetch(`http://${this.#server.httpAddress}/metrics`)).text();
      return Number(/^varve_journal_direct_rounds_total (\d+)/m.exec(metrics)?.[1] ?? 0);
    };
    const before = await directCommitsAfter(smallValueBytes);
    let latest = await directCommitsAfter(bulkValueBytes);
    if (latest === before) throw new Error("a bulk batch was not committed directly");
    for (let commits = 0; commits < switchCommitsMax; commits += 1) {
      const previous = latest;
      latest = await directCommitsAfter(smallValueBytes);
      if (latest > previous) continue;
      this.#report.switches += 1;
      return;
    }
    throw new Error(`${switchCommitsMax} small batches did not return their partition to the journal`);
  }

  async #produceUntilKilled(random: () => number, isBulk: boolean): Promise<Batch[]> {
    let sent = 0;
    const lingerMs = 5 + random() * 60;
    let isKilled = false;
    let killing: Promise<void> | undefined;
    await new Promise<void>((resolve) => {
      const call: ProduceCall = this.#caller.openProduce({ ready: () => pump(), closed: () => resolve() });
      const pump = () => {
        while (!isKilled && call.isReady && call.inFlight < inFlightMax) {
          const producer = this.#producers.find(({ unacked }) => unacked.length < unackedPerProducerMax);
          if (producer === undefined) return;
          const valueBytes = isBulk && sent++ % bulkInterval === 0 ? bulkValueBytes : smallValueBytes;
          this.#send(call, this.#batch(producer, valueBytes), pump);
        }
      };
      const kill = () => {
        if (call.inFlight < inFlightMin) return void setImmediate(kill);
        isKilled = true;
        killing = this.#server.kill();
      };
      setTimeout(kill, lingerMs);
      pump();
    });
    await killing;
    return this.#producers.flatMap(({ unacked }) => unacked);
  }

  async #sendAll(batches: readonly Batch[]): Promise<void> {
    if (batches.length === 0) return;
    await new Promise<void>((resolve, reject) => {
      let at = 0;
      const call: ProduceCall = this.#caller.openProduce({
        ready: () => pump(),
        closed: (error) => (error === undefined ? resolve() : reject(error)),
      });
      const pump = () => {
        while (call.isReady && at < batches.length) this.#send(call, batches[at++]!, pump);
        if (at === batches.length) call.end();
      };
      pump();
    });
    const open = batches.filter(({ baseOffset }) => baseOffset === undefined);
    if (open.length > 0) throw new Error(`${open.length} batches were not acked by the broker`);
  }

  #send(call: ProduceCall, batch: Batch, then: () => void): void {
    const { producer } = batch;
    if (!producer.unacked.includes(batch)) producer.unacked.push(batch);
    // The transport must not modify these bytes: they may be resent.
    const entry = { id: producer.id, leaderEpoch: undefined, batch: batch.bytes };
    call.send({ acks: "all", timeoutMs: callTimeoutMs, entries: [entry] }, (outcome) => {
      if (outcome instanceof ClusterError) return;
      this.#onResponse(batch, outcome[0]!);
      then();
    });
  }

  #onResponse(batch: Batch, result: ProduceResult): void {
    if (result.kind === "failed")
      throw new Error(`a batch was rejected: ${result.failure.code}: ${result.failure.message}`);
    batch.baseOffset = result.baseOffset;
    batch.producer.unacked = batch.producer.unacked.filter((other) => other !== batch);
    this.#report.acked += 1;
    for (let record = 0; record < recordsPerBatch; record += 1) {
      this.#acked.set(batch.firstValue + record, {
        partition: batch.producer.id.partition,
        offset: result.baseOffset + record,
      });
    }
  }

  #batch(producer: Producer, valueBytes: number): Batch {
    const bytesMax = recordsPerBatch * valueBytes + 1_000;
    const builder = new BatchBuilder({ bytesTarget: bytesMax, bytesMax }, nodeCompression);
    const firstValue = this.#nextValue;
    for (let record = 0; record < recordsPerBatch; record += 1) {
      builder.append(Date.now(), String(firstValue + record), `${firstValue + record}:`.padEnd(valueBytes, "x"));
    }
    this.#nextValue += recordsPerBatch;
    const bytes = builder.finish({
      producer: { id: producer.producerId, epoch: 0, baseSequence: producer.nextSequence },
    });
    producer.nextSequence += recordsPerBatch;
    return { producer, firstValue, bytes, baseOffset: undefined };
  }

  async #ends(): Promise<readonly number[]> {
    const entries = Array.from({ length: partitionCount }, (_, partition) => ({
      id: this.#partition(partition),
      position: { kind: "latest" } as const,
      leaderEpoch: undefined,
    }));
    const listed = await this.#caller.admin.listOffsets(entries, neverAborted);
    return listed.map((outcome) => {
      if (outcome.kind === "failed") throw new Error(outcome.failure.message);
      return outcome.value.offset!;
    });
  }

  async *#records(partition: number): AsyncGenerator<{ readonly value: number; readonly offset: number }> {
    const end = (await this.#ends())[partition]!;
    for (let from = 0; from < end;) {
      const chunks = await this.#fetch(partition, from);
      for (const chunk of chunks) {
        for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
          for (const { key, offset } of readRecords(chunk, at, nodeCompression)) {
            yield { value: Number(new TextDecoder().decode(key!)), offset };
            from = offset + 1;
          }
        }
      }
    }
  }

  #fetch(partition: number, from: number): Promise<readonly Uint8Array[]> {
    const bytes = 1_048_576;
    const entries = [{ id: this.#partition(partition), from: toOffset(from), maxBytes: bytes, leaderEpoch: undefined }];
    return new Promise((resolve, reject) => {
      const call = this.#caller.openFetch({ ready: () => {}, closed: () => {} });
      call.send({ maxWaitMs: 1_000, minBytes: 1, maxBytes: bytes, entries }, (outcome) => {
        call.end();
        if (outcome instanceof ClusterError) return reject(outcome);
        const [result] = outcome;
        if (result?.kind === "batches") resolve(result.chunks);
        else reject(new Error(result?.failure.message));
      });
    });
  }

  #partition(partition: number): PartitionId {
    return { topicId: this.#topicId!, partition };
  }

  #connect(): GrpcCaller {
    return grpcCaller({ network: this.#network, address: this.#server.address, clock: nodeClock, callTimeoutMs });
  }
}

export function summary({ cycles, acked, unacked, recovered, lost, duplicated }: KillReport): string {
  return `kill: ${cycles} cycles, ${acked} batches acknowledged, ${unacked} unacked (${recovered} of them stored), ${lost} lost, ${duplicated} duplicated`;
}

if (import.meta.main) {
  const options = { cycles: { type: "string", default: "200" } } as const;
  const { values } = parseFlags("node test/system/kills/kill-cycles.ts [--cycles N]", { options });
  const report = await killCycles(countOf("cycles", values.cycles), Math.random, (line) => console.error(line));
  console.log(summary(report));
  process.exit(report.lost + report.duplicated === 0 ? 0 : 1);
}
