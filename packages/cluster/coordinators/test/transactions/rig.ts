// A transaction shard on an in-memory log and a virtual clock.

import { uuidToText } from "@varve/model";
import { sleep } from "@varve/runtime";
import { nodeCompression as compression } from "@varve/runtime/node";
import { diskOnly } from "@varve/sim";
import { TransactionShard } from "../../src/transactions/index.ts";

export const timeoutMs = 10_000;
export const idExpirationMs = 100_000;
const neverAborted = new AbortController().signal;
const topicId = uuidToText(new Uint8Array(16).fill(7));
export const partitionsOf = (...numbers) => numbers.map((partition) => ({ topicId, partition }));
/** "ok", or the error code. */
export const codeOf = (promise) =>
  promise.then(
    () => "ok",
    ({ code }) => code,
  );

class Rig {
  batches = [];
  /** The marker orders that shards have started. */
  markers = [];
  evicted = [];
  /** While set, markers do not commit. */
  stall = undefined;
  /** While set, appends neither commit nor fail, as on a deposed leader. */
  isIsolated = false;
  mayReserve = true;
  wallJumpMs = 0;
  nextProducerId = 100;
  coordinatorEpoch = 0;
  log = {
    readAll: () => this.batches,
    append: (batch, done) => {
      if (this.isIsolated) return;
      this.batches.push(batch);
      done();
    },
  };

  constructor(clock) {
    this.clock = {
      wallMs: () => clock.wallMs() + this.wallJumpMs,
      monotonicMs: () => clock.monotonicMs(),
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
      defer: (callback) => clock.defer(callback),
    };
  }

  pass(ms) {
    return sleep(this.clock, ms);
  }

  async failOver() {
    this.shard?.close("deposed");
    this.shard = await TransactionShard.load(this.log, {
      clock: this.clock,
      compression,
      coordinatorEpoch: ++this.coordinatorEpoch,
      timeoutMsMax: 60_000,
      idExpirationMs,
      allocateProducerId: async () => this.nextProducerId++,
      topicNameOf: () => "t",
      writeMarkers: async (order) => {
        this.markers.push(order);
        await this.stall?.promise;
      },
      mayReserve: () => this.mayReserve,
      onCompleted() {},
      onTimeout() {},
      onEvicted: (transactionalId) => this.evicted.push(transactionalId),
    });
  }

  init(current = undefined, transactionalId = "id", producerKey = undefined) {
    return this.shard.init({ transactionalId, timeoutMs, current, producerKey }, neverAborted);
  }

  add(producer, ...numbers) {
    return this.shard.addPartitions({ transactionalId: "id", ...producer }, partitionsOf(...numbers));
  }

  verify(producer, protocol, ...numbers) {
    return this.shard.verify(
      { transactionalId: "id", ...producer, protocol, partitions: partitionsOf(...numbers) },
      true,
    );
  }

  /** @param sent the partitions that the producer says it has used, as the SDK does. */
  end(producer, outcome, protocol = 2, sent = undefined) {
    return this.shard.end({
      transactionalId: "id",
      ...producer,
      outcome,
      protocol,
      sent: sent && partitionsOf(...sent),
    });
  }

  async state() {
    await this.pass(1);
    return (await this.shard.describe("id")).state;
  }
}

/** A test body that gets a shard, and a producer with the transactional id "id". */
export const withShard = (body) => async () => {
  await diskOnly({ seed: 1, turn: () => new Promise(setImmediate) }).run(async ({ clock }) => {
    const rig = new Rig(clock);
    await rig.failOver();
    await body(rig, await rig.init());
  });
};
