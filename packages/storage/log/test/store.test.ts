// Opening, locking and closing a data directory, and creating and deleting its logs.

import { partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { DataDirectoryError } from "../src/directory/identity.ts";
import { append, appendDurably, batch, contents, durable, machine, open, partition, topicConfig } from "./harness.ts";

test("startup distinguishes a clean shutdown from a crash, and durable records survive both", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    expect(store.startedClean).toBe(false);
    const log = await store.create(partition(0), "orders", topicConfig);
    await appendDurably(ports, log, batch(3));
    await store.close();
  });
  await under.run(async (ports) => {
    const store = await open(ports);
    expect([store.startedClean, store.get(partition(0))?.logEnd, store.get(partition(0))?.durableEnd]).toEqual([
      true,
      3,
      3,
    ]);
    await appendDurably(ports, store.get(partition(0))!);
  });
  under.machine.kill("power", "drop");
  await under.run(async (ports) => {
    const store = await open(ports);
    expect([store.startedClean, store.get(partition(0))?.logEnd]).toEqual([false, 4]);
  });
});

test("a clean start reads no segments", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    const log = await store.create(partition(0), "orders", { ...topicConfig, "segment.bytes": 4_096 });
    for (let number = 0; number < 40; number++) await append(log, batch(1, 500));
    await durable(ports, log);
    await store.close();
  });
  await under.run(async (ports) => {
    const reads: string[] = [];
    const boundMember = (owner, name) => (typeof owner[name] === "function" ? owner[name].bind(owner) : owner[name]);
    const disk = new Proxy(ports.disk, {
      get: (target, name) =>
        name !== "open"
          ? boundMember(target, name)
          : async (path: string, mode: "read" | "write" | "create") => {
              const file = await target.open(path, mode);
              return new Proxy(file, {
                get: (handle, call) => {
                  if (call === "read") reads.push(path);
                  return boundMember(handle, call);
                },
              });
            },
    });
    await open({ ...ports, disk });
    expect(reads.filter((path) => path.endsWith(".log") || path.startsWith("journal/"))).toEqual([]);
  });
});

test("the directory's identity is generated once, and supplies an unspecified cluster id", async () => {
  const under = machine();
  const identities: unknown[] = [];
  for (const clusterId of ["cluster", "cluster", undefined]) {
    await under.run(async (ports) => {
      const store = await open(ports, { clusterId });
      identities.push(store.identity);
      await store.close();
    });
  }
  expect(identities[1]).toEqual(identities[0]);
  expect(identities[2]).toEqual(identities[0]);
  expect(identities[0]).toMatchObject({ clusterId: "cluster", nodeId: 1 });
});

test("a wrong cluster, node or format, or a missing identity, fails startup with advice", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    await store.create(partition(0), "orders", topicConfig);
    await store.close();
  });
  const rejection = async (options: Parameters<typeof open>[1]) => {
    const opening = under.run((ports) => open(ports, options));
    await expect(opening).rejects.toBeInstanceOf(DataDirectoryError);
    under.machine.kill("process");
    return opening.catch((error: DataDirectoryError) => [error.problem, error.message]);
  };
  expect(await rejection({ clusterId: "other" })).toEqual([
    "other-cluster",
    expect.stringContaining("belongs to cluster cluster, this node to other"),
  ]);
  expect(await rejection({ nodeId: 2 })).toEqual([
    "other-node",
    expect.stringContaining("belongs to node 1, this is node 2"),
  ]);
  const identity = under.disk.contents("meta.properties");
  under.disk.overwrite(
    "meta.properties",
    new TextDecoder().decode(identity).indexOf("version=") + 8,
    Uint8Array.of("9".charCodeAt(0)),
  );
  expect(await rejection({})).toEqual([
    "other-format",
    expect.stringContaining("format 9, but this release supports up to 2"),
  ]);
  await under.run(({ disk }) => disk.unlink("meta.properties"));
  expect(await rejection({})).toEqual([
    "damaged",
    expect.stringContaining("meta.properties is missing, but the directory holds data"),
  ]);
});

test("a second store cannot open a locked directory", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const first = await open(ports);
    await expect(open(ports)).rejects.toMatchObject({
      problem: "locked",
      message: expect.stringContaining("another process"),
    });
    await first.close();
    await (await open(ports)).close();
  });
});

test("a recreated partition shares nothing with its predecessor, even after a crash", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    const first = await store.create(partition(0), "orders", topicConfig);
    await appendDurably(ports, first, batch(7));
    await first.raiseLogStart(2 as never);
    await store.drop(partition(0));
    expect(store.get(partition(0))).toBeUndefined();
    expect(first.offline?.code).toBe("UNKNOWN_TOPIC_ID");
    expect(() => first.read(2 as never, 100, 7 as never)).toThrowError(
      expect.objectContaining({ code: "UNKNOWN_TOPIC_ID" }),
    );
    const second = await store.create(partition(0), "orders", topicConfig);
    expect([second.logStart, second.logEnd]).toEqual([0, 0]);
    await appendDurably(ports, second, batch(1));
  });
  under.machine.kill("power", "drop");
  await under.run(async (ports) => {
    const log = (await open(ports)).get(partition(0))!;
    expect([log.logStart, log.logEnd, (await contents(log)).length]).toEqual([0, 1, 1]);
  });
});

test("creating an existing log or dropping a missing one fails", async () => {
  await machine().run(async (ports) => {
    const store = await open(ports);
    await store.create(partition(0), "orders", topicConfig);
    await expect(Promise.resolve().then(() => store.create(partition(0), "orders", topicConfig))).rejects.toMatchObject(
      {
        code: "TOPIC_ALREADY_EXISTS",
      },
    );
    await expect(store.drop(partition(1))).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_ID" });
    expect([...store.logs()].map(({ id }) => id.partition)).toEqual([0]);
  });
});

test("a directory with records but no metadata is neither opened nor deleted", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    await store.create(partition(5), "orders", topicConfig);
    await ports.disk.makeDirectory("AAAAAAAAAAAAAAAAAAAAAA-6");
    const file = await ports.disk.open("AAAAAAAAAAAAAAAAAAAAAA-6/00000000000000000000.log", "create");
    file.writeSync(batch(), 0);
    await file.close();
    await expect(store.create(partition(6), "orders", topicConfig)).rejects.toMatchObject({
      code: "KAFKA_STORAGE_ERROR",
      message: expect.stringContaining("holds records but no partition.metadata"),
    });
    expect(store.get(partition(6))).toBeUndefined();
    await store.close();
  });
  await under.run(async (ports) => {
    expect([...(await open(ports)).logs()].map(({ id }) => id.partition)).toEqual([5]);
  });
  expect(under.disk.contents("AAAAAAAAAAAAAAAAAAAAAA-6/00000000000000000000.log").length).toBeGreaterThan(0);
});

test("a creation without descriptors or space leaves no directory and can be retried", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { journalFiles: 1 });
    const before = await ports.disk.list("");
    const { openFilesMax, capacityBytes } = under.disk;
    const room = { capacityBytes: under.disk.usedBytes + 64, openFilesMax };
    for (const limit of [{ capacityBytes, openFilesMax: 1 }, { capacityBytes, openFilesMax: 2 }, room]) {
      Object.assign(under.disk, limit);
      await expect(store.create(partition(0), "orders", topicConfig)).rejects.toMatchObject({
        code: "KAFKA_STORAGE_ERROR",
      });
      expect(await ports.disk.list("")).toEqual(before);
      Object.assign(under.disk, { capacityBytes, openFilesMax });
    }
    await store.create(partition(0), "orders", topicConfig);
  });
});

test("startup removes a directory whose creation was interrupted", async () => {
  for (const isClean of [true, false]) {
    const under = machine();
    await under.run(async (ports) => {
      const store = await open(ports);
      await ports.disk.makeDirectory(partitionKey(partition(0)));
      await (await ports.disk.open(`${partitionKey(partition(0))}/00000000000000000000.log`, "create")).close();
      if (isClean) await store.close();
    });
    under.machine.kill("process");
    await under.run(async (ports) => {
      await open(ports);
      expect(await ports.disk.list("")).not.toContain(partitionKey(partition(0)));
    });
  }
});

test("an idle store runs no timer except the retention check", async () => {
  await machine().run(async (ports) => {
    const timers = new Set<object>();
    const clock = {
      ...ports.clock,
      wallMs: () => ports.clock.wallMs(),
      monotonicMs: () => ports.clock.monotonicMs(),
      defer: (callback: () => void) => ports.clock.defer(callback),
      setTimer: (delayMs: number, callback: () => void) => {
        const timer = ports.clock.setTimer(delayMs, () => {
          timers.delete(timer);
          callback();
        });
        timers.add(timer);
        return {
          cancel: () => {
            timers.delete(timer);
            timer.cancel();
          },
        };
      },
    };
    const store = await open({ ...ports, clock }, { tuning: { unsyncedMsMax: 50, eraseIntervalMs: 1_000 } });
    const log = await store.create(partition(0), "orders", topicConfig);
    await appendDurably(ports, log);
    await sleep(ports.clock, 5_000);
    expect(timers.size).toBe(1);
    await store.close();
    expect(timers.size).toBe(0);
  });
});

test("aborting startup releases the directory lock", async () => {
  await machine().run(async (ports) => {
    const abort = new AbortController();
    abort.abort(new Error("enough"));
    await expect(open(ports, {}, abort.signal)).rejects.toThrow("enough");
    await (await open(ports)).close();
  });
});
