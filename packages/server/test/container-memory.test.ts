// Adds up all that a broker with every protocol may hold by default, and compares it with its container.

import { floodedRatio, recordCacheBytesMax, recordCacheBytesMin } from "@varve/broker";
import { logBytesMin, raftLimits } from "@varve/controller";
import { deferredBytesMax, indexCacheBytesMax } from "@varve/log";
import { defaults, type ProtocolName, protocols, serverConfigTable } from "@varve/model";
import { cacheScale, overdraftFactor, RequestMemory } from "@varve/runtime";
import { baseTotalBytes, stateCapacity } from "@varve/runtime/node";
import { withMemoryDefaults } from "@varve/server";
import { messageBytesMax } from "@varve/transport-grpc";
import { expect, test, vi } from "vitest";
import { Stage } from "../../../test/support/protocols/stage.ts";

const mebibyte = 1_048_576;
const allowance = vi.spyOn(RequestMemory.prototype, "allowance");
const cacheBytes = vi.spyOn(RequestMemory.prototype, "cacheBytes");
await Stage.start(1, { "kafka.listener": ["n1:9092"] }, Object.keys(protocols) as ProtocolName[]);
/** The simulator has no HTTP API, which has three. */
const httpLimits = [128, 64, 32].map((size) => [size * mebibyte]);
const limits = [...allowance.mock.calls, ...httpLimits];
const caches = cacheBytes.mock.calls.flat();
const sum = (amounts: number[]) => amounts.reduce((total, amount) => total + amount, 0);
const capacityOf = (container: number) =>
  stateCapacity({ heapBytes: (container / 2) * mebibyte, totalBytes: container * mebibyte });

test.for([768, 1_024, 1_536, 2_048, 4_096, 16_384])("every limit can be reached at once in %i MiB", (container) => {
  const capacity = capacityOf(container);
  const config = withMemoryDefaults(defaults(serverConfigTable), () => false, capacity);
  const memory = new RequestMemory(capacity);
  const creditBytes = config["memory.pool.bytes"] + messageBytesMax;
  const allowances = limits.map(([bytesMax, bytesMin]) => memory.allowance(bytesMax, bytesMin && creditBytes));
  for (const { max } of allowances) expect(max).toBeGreaterThanOrEqual(16 * mebibyte);
  for (const each of allowances) each.held = each.max;
  const parts = {
    process: baseTotalBytes,
    state: floodedRatio * capacity.totalBytes,
    inProgress: sum(allowances.map(({ held }) => held)),
    pool: overdraftFactor * config["memory.pool.bytes"],
    // One group commit is written while the next is collected.
    journal: 2 * config["journal.waiting.bytes"],
    // A longer log is no larger than the last snapshot, which is a small part of the metadata's estimate.
    metadataLog: logBytesMin + raftLimits.keptBytesMax,
    tail: config["tail.bytes"],
    cleaner: config["log.cleaner.dedupe.buffer.size"],
    caches: cacheScale(capacity) * sum([...caches, indexCacheBytesMax, deferredBytesMax]),
    // The record cache is among `caches`, but stops shrinking at its minimum.
    recordCacheFloor: Math.max(0, recordCacheBytesMin - memory.cacheBytes(recordCacheBytesMax)),
  };
  expect(sum(Object.values(parts))).toBeLessThanOrEqual(container * mebibyte);
});

test("a setting keeps the value that the operator gave it, and its default from 2 GiB", () => {
  const config = defaults(serverConfigTable);
  expect(withMemoryDefaults(config, () => false, capacityOf(2_048))).toEqual(config);
  expect(withMemoryDefaults(config, (key) => key === "tail.bytes", capacityOf(768))).toMatchObject({
    "tail.bytes": 16 * mebibyte,
    "memory.pool.bytes": 16 * mebibyte,
    "journal.waiting.bytes": Math.floor(6.4 * mebibyte),
  });
});
