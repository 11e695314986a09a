// Runs: the repeated entries and results of a fetch stream.

import { fetchMethod } from "@varve/proto";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RunPacker, RunUnpacker, repeatableEntries, repeatableResults } from "../src/fetch/repeated-runs.ts";
import { ServedRuns } from "../src/fetch/served-runs.ts";
import { fetchRunStreamsMax } from "../src/limits.ts";
import { callerOf, fetchWith } from "./callers.ts";
import { encodeTheirs, theirs } from "./contract.ts";
import { batches, onStage, RecordedStream, topicBytes, topicId } from "./rig.ts";

const entryOf = (partition, from = 0) => ({ id: { topicId, partition }, from, maxBytes: 1_000, leaderEpoch: 1 });
const idleAt = (highWatermark) => ({ kind: "batches", highWatermark, logStart: 0, chunks: [], byteLength: 0 });
const requestOf = (entries) => ({ maxWaitMs: 500, minBytes: 1, maxBytes: 1_000, entries });

test("any series of requests and responses is unpacked to what was packed", async () => {
  const entry = fc.constantFrom({}, {}, {}, { from: 1 }, { maxBytes: 1 }, { leaderEpoch: 2 }, { isLeaderOnly: true });
  const changes = [{}, {}, {}, { highWatermark: 6 }, { logStart: 1 }, { lastStableOffset: 2 }, { preferredReplica: 3 }];
  const result = fc.constantFrom(
    ...changes.map((change) => ({ ...idleAt(5), ...change })),
    batches(5, Uint8Array.of(1)),
    { kind: "failed", failure: { code: "NOT_LEADER_OR_FOLLOWER", message: "" }, highWatermark: 5, logStart: 0 },
  );
  const message = fc.uniqueArray(fc.tuple(fc.nat(5), entry, result), { selector: ([partition]) => partition });
  await fc.assert(
    fc.property(fc.array(message), (messages) => {
      const ends = [repeatableEntries, repeatableResults].map((kind) => [new RunPacker(kind), new RunUnpacker(kind)]);
      for (const drawn of messages) {
        const entries = drawn.map(([partition, change]) => ({ ...entryOf(partition), ...change }));
        for (const [at, items] of [entries, drawn.map((item) => item[2])].entries()) {
          const { runs, rest } = ends[at][0].pack(entries, items);
          expect(ends[at][1].unpack(runs, rest)).toEqual(items);
        }
      }
    }),
  );
});

test("a fetch of 300 rotating partitions, of which one has changed, takes few bytes each way", () =>
  onStage(async (stage) => {
    const { api, world } = stage;
    const { call } = fetchWith(callerOf(stage));
    const sizes = [];
    for (let round = 0; round < 4; round++) {
      const partitions = Array.from({ length: 300 }, (_, at) => (at + round) % 300);
      const entries = partitions.map((partition) => entryOf(partition, partition === 7 ? round : partition));
      const results = entries.map(({ id, from }) =>
        id.partition === 7 ? batches(from + 1, Uint8Array.of(9)) : idleAt(from),
      );
      api.onFetch = (fetch) => fetch.resolve(results);
      const [outcome, responseBytes] = await world.run(
        new Promise((resolve) => call.send(requestOf(entries), (...args) => resolve(args))),
      );
      expect(api.fetchCalls.at(-1).request.entries).toEqual(entries);
      expect(outcome).toEqual(results);
      sizes.push(responseBytes);
    }
    expect(sizes[0]).toBeGreaterThan(1_800);
    expect(Math.max(...sizes.slice(1))).toBeLessThan(60);
    // The server reuses the entries of a run, so these were not sent again.
    const [before, last] = api.fetchCalls.slice(-2).map(({ request }) => request.entries);
    expect(last.filter((entry) => before.includes(entry))).toHaveLength(299);
  }));

const wireEntry = (partition, fromOffset = 0) => ({ topicId: topicBytes, partition, fromOffset, maxBytes: 1 });

/** Sends two requests with `uses_runs`, as a program that knows only the .proto files. */
async function exchange({ world, api, connect }, first, second) {
  api.onFetch = (fetch) => fetch.resolve(fetch.request.entries.map(() => idleAt(0)));
  const stream = new RecordedStream(connect(), fetchMethod);
  for (const [correlation, fields] of [first, second].entries()) {
    stream.write(new Uint8Array(encodeTheirs("FetchRequest", { correlation, usesRuns: true, ...fields })));
    await world.runFor(100);
  }
  return stream;
}

test("another implementation can use runs", () =>
  onStage(async (stage) => {
    const second = { entries: [wireEntry(2)], runs: [{ at: 1, from: 0, count: 2 }] };
    const { messages } = await exchange(stage, { entries: [wireEntry(0), wireEntry(1)] }, second);
    expect(stage.api.fetchCalls[1].request.entries.map(({ id }) => id.partition)).toEqual([2, 0, 1]);
    expect(theirs("FetchResponse", messages[1])).toMatchObject({ usesRuns: true, results: [{}], runs: second.runs });
  }));

test.each([
  ["beyond the previous request", 0, { from: 1, count: 1 }],
  ["after a gap", 0, { at: 1, count: 1 }],
  ["of a huge length", 0, { count: 2 ** 32 - 1 }],
  ["into a rejected request", -1, { count: 1 }],
])("a run %s ends the stream", (_, fromOffset, run) =>
  onStage(async (stage) => {
    const stream = await exchange(stage, { entries: [wireEntry(0, fromOffset)] }, { runs: [run] });
    expect(stream.messages).toHaveLength(1);
    expect(stream.status).toMatchObject({ status: "INVALID_ARGUMENT" });
  }),
);

test("a run that names a partition twice fails the request", () =>
  onStage(async (stage) => {
    const entries = [wireEntry(0)];
    const { messages } = await exchange(stage, { entries }, { entries, runs: [{ count: 1 }] });
    expect(theirs("FetchResponse", messages[1]).results).toMatchObject([{ errorCode: 42 }, { errorCode: 42 }]);
  }));

test("streams beyond the limit get plain responses until another one ends", () => {
  const shared = { runStreams: fetchRunStreamsMax - 1 };
  const [first, second] = [new ServedRuns(shared), new ServedRuns(shared)];
  const usesRuns = (stream) => {
    stream.unpack({ kind: "request", correlation: 1, creditBytes: 0, request: requestOf([entryOf(0)]), runs: [] });
    return stream.pack({ correlation: 1, results: [idleAt(0)] }).runs !== undefined;
  };
  expect([first, second, first].map(usesRuns)).toEqual([true, false, true]);
  first.dispose();
  expect(usesRuns(second)).toBe(true);
});
