// A listener over scripted sockets and fake timers, in front of a broker whose calls the test settles.

import { BatchBuilder } from "@varve/record";
import { isLeased, MemoryPool, plaintextConnection } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import { openGatekeeper } from "@varve/security";
import { onTestFinished, vi } from "vitest";
import { decodeResponse, encodeRequest, FrameBuffer, serveKafka } from "../src/index.ts";

export const topicId = "AAAAAAAAAAAAAAAAAAAAAQ";
export const tick = (ms = 1) => vi.advanceTimersByTimeAsync(ms);
export const stored = (baseOffset) => [{ kind: "stored", baseOffset, logStart: 0 }];
export const failed = (code) => [{ kind: "failed", failure: { code, message: "scripted" } }];

export function batchOf({ bytes = 10, sequence, timestamps = [1000] } = {}) {
  const builder = new BatchBuilder({ bytesTarget: 1024, bytesMax: 1 << 23 }, nodeCompression);
  for (const timestamp of timestamps) builder.append(timestamp, null, new Uint8Array(bytes));
  return builder.finish({ producer: sequence === undefined ? undefined : { id: 7, epoch: 0, baseSequence: sequence } });
}

export const produceOf = (batch = batchOf(), acks = -1) => ({
  acks,
  timeoutMs: 1000,
  topicData: [{ name: "orders", topicId, partitionData: [{ records: [batch] }] }],
});
export const fetchOf = (fetchOffset = 0) => ({
  maxWaitMs: 500,
  topics: [{ topic: "orders", topicId, partitions: [{ fetchOffset, partitionMaxBytes: 1 << 20 }] }],
});

export async function startRig(options = {}) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const calls = [];
  const logged = [];
  const pending = (request, signal) => new Promise((resolve) => calls.push({ request, signal, resolve }));
  const findTopic = (topic) =>
    topic.name === "orders" || topic.topicId === topicId ? { topicId, partitionCount: 3 } : undefined;
  // Like the broker, it may not keep a borrowed batch.
  const copyOf = (entry) => ({ ...entry, batch: isLeased(entry.batch) ? entry.batch.slice() : entry.batch });
  const produce = (request, signal) => pending({ ...request, entries: request.entries.map(copyOf) }, signal);
  const api = { produce, fetch: pending, replicaBytes: () => 0, listOffsets: pending, findTopic };
  const pool = new MemoryPool({ poolBytesMax: 1 << 20, windowBytesMax: 1 << 19, windowBytesMin: 1 << 16 });
  const accepted = Promise.withResolvers();
  const listener = await serveKafka({
    tcp: {
      async listen(address, accept) {
        accepted.resolve(accept);
        return { address, close() {} };
      },
    },
    clock: {
      monotonicMs: () => Date.now(),
      wallMs: () => Date.now(),
      defer: (callback) => setTimeout(callback),
      setTimer(ms, callback) {
        const timer = setTimeout(callback, ms);
        return { cancel: () => clearTimeout(timer) };
      },
    },
    entropy: { u32: () => Math.floor(Math.random() * 2 ** 32) },
    logger: { info() {}, warn: (_, fields) => logged.push(fields) },
    metrics: { gauge() {}, counter: () => ({ add() {} }) },
    compression: nodeCompression,
    endpoints: [{ address: "broker:9092", gatekeeper: openGatekeeper({ api }) }],
    pool,
    isServing: () => true,
    autoCreateTopics: () => false,
    listsInternalTopics: () => true,
    ...options,
  });
  const accept = await accepted.promise;
  return { api, calls, logged, pool, listener, connect: () => new ScriptedSocket(accept) };
}

class ScriptedSocket {
  remoteAddress = "client:1";
  security = plaintextConnection;
  isPaused = false;
  isClosed = false;
  readsResponses = true;
  written = [];
  #nextId = 1;

  constructor(accept) {
    this.events = accept(this);
  }

  encode(api, version, request) {
    return Buffer.concat(encodeRequest(api, { version, correlationId: this.#nextId++, clientId: "shop" }, request));
  }

  send(api, version, request) {
    this.events.data(this.encode(api, version, request));
  }

  responses(api, version) {
    const frames = new FrameBuffer();
    for (const chunk of this.written.splice(0)) frames.push(chunk);
    const responses = [];
    while (frames.size() !== undefined) responses.push(decodeResponse(api, version, frames.frame()));
    return responses;
  }

  write(chunks, done) {
    this.written.push(...chunks);
    if (this.readsResponses) queueMicrotask(done);
  }

  pause() {
    this.isPaused = true;
  }

  resume() {
    this.isPaused = false;
  }

  end() {
    if (this.readsResponses) this.destroy();
  }

  reset() {
    this.destroy();
  }

  destroy() {
    if (!this.isClosed) queueMicrotask(() => this.events.closed());
    this.isClosed = true;
  }
}
