// A broker on the native data path serves a backlog that has left the page cache.

import { execFileSync } from "node:child_process";
import { readFileSync, statfsSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import type { CachedPages, DiskFile } from "@varve/runtime";
import { DataPath, nodeDisk } from "@varve/runtime/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { createTopic, onRealServer, type RealServer, segmentPaths } from "../../support/processes/real-server.ts";

const tmpfsMagic = 0x01021994;
const canEvict = new DataPath("auto", { warn() {} }).name === "native" && statfsSync(tmpdir()).type !== tmpfsMagic;
const values = Array.from({ length: 12 }, (_, at) => String(at).padEnd(100_000, `.${at}`));

function openMappable(file: string): Promise<DiskFile> {
  return nodeDisk(dirname(file), new DataPath("native", { warn() {} })).open(basename(file), "read");
}

/** The methods that all of the broker's mappable files share. */
async function mappablePrototype(): Promise<DiskFile & CachedPages> {
  const file = await openMappable(import.meta.filename);
  await file.close();
  return Object.getPrototypeOf(file);
}

/** Collects into `into`, which keeps what was read before an error. */
async function readBacklog(varve: Varve, into: (string | null)[] = []) {
  for await (const record of varve.consume("backlog", { from: "earliest", until: "end" })) into.push(record.text());
  return into;
}

/** Runs `body` once the backlog has been served as a mapping. The calls to `map` start from zero. */
async function withMappedBacklog(body: (varve: Varve, segment: string, mapCalls: () => number) => Promise<void>) {
  const map = vi.spyOn(await mappablePrototype(), "map");
  onTestFinished(() => void vi.restoreAllMocks());
  const run = async (server: RealServer) => {
    const topicId = await createTopic(await server.connect(), "backlog");
    await using varve = await connect(server.address);
    await varve.admin.createTopic({ name: "live", partitions: 1 });
    for (const value of values) await varve.send("backlog", { value });
    await vi.waitFor(
      async () => {
        await readBacklog(varve);
        expect(map).toHaveBeenCalled();
      },
      { timeout: 20_000 },
    );
    map.mockClear();
    const [segment] = await segmentPaths(server.dataDirectory, topicId);
    await body(varve, segment!, () => map.mock.calls.length);
  };
  return onRealServer(run, { "data.path": "native", "tail.bytes": 0, "scrub.bytes.per.second": 0 });
}

/** The kernel keeps dirty pages and those that a socket still holds, so this repeats until none is left. */
async function evict(file: string): Promise<void> {
  const opened = await openMappable(file);
  const positions = Array.from({ length: Math.ceil(opened.size / 4_096) }, (_, page) => page * 4_096);
  const attempt = () => {
    execFileSync("dd", [`of=${file}`, "oflag=nocache", "conv=notrunc,fdatasync", "count=0"], { stdio: "ignore" });
    expect(positions.filter((position) => opened.pages!.has(position, 1))).toEqual([]);
  };
  await vi.waitFor(attempt, { timeout: 20_000 }).finally(() => opened.close());
  // The broker looks for evicted pages ahead of a read at most once a second.
  await sleep(1_100);
}

test.skipIf(!canEvict)("a cold backlog is read on the thread pool, while other clients are served", () =>
  withMappedBacklog(async (varve, segment, mapCalls) => {
    await evict(segment);
    const [started, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const prototype = await mappablePrototype();
    const { read } = prototype;
    vi.spyOn(prototype, "read").mockImplementation(async function (this: DiskFile, into, position) {
      if (segment.endsWith(this.path)) {
        started.resolve();
        await resumed.promise;
      }
      return read.call(this, into, position);
    });
    const backlog = readBacklog(varve);
    try {
      await Promise.race([started.promise, backlog.then(() => expect.unreachable("the file was not read"))]);
      await varve.send("live", { value: "meanwhile" });
      const live = varve.consume("live", { from: "earliest", until: "end" });
      expect(await Array.fromAsync(live, (record) => record.text())).toEqual(["meanwhile"]);
    } finally {
      resumed.resolve();
    }
    expect((await backlog).map((value, at) => value === values[at])).toEqual(values.map(() => true));
    expect(mapCalls()).toBe(0);
  }),
);

test.skipIf(!canEvict)("the broker detects a byte that was corrupted while its page was not cached", async () => {
  let findings: unknown;
  const running = withMappedBacklog(async (varve, segment, mapCalls) => {
    const content = readFileSync(segment);
    content[content.length - 500]! ^= 4;
    writeFileSync(segment, content, { flag: "r+", flush: true });
    // A failing disk leaves the modification time alone.
    utimesSync(segment, 0, 0);
    await evict(segment);
    const received: (string | null)[] = [];
    await expect(readBacklog(varve, received)).rejects.toThrow();
    expect(received.map((value, at) => value === values[at])).toEqual(values.slice(1).map(() => true));
    expect(mapCalls()).toBe(0);
    findings = (await varve.admin.describeHealth()).findings;
  });
  await expect(running).rejects.toThrow(/^the server logged errors:\n.*corrupt/);
  expect(findings).toMatchObject([
    { kind: "corrupt-log", severity: "problem", what: expect.stringContaining("backlog-0") },
  ]);
});
