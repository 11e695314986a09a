// Watches, hosted services, expiry and fencing in one catalog shard.

import type { CatalogUpdate, HostedTable } from "@varve/api";
import { expect, test } from "vitest";
import { put, type Rig, table, withShard } from "./rig.ts";

/** Records the starts of a service, and the writes that it sees. */
function host(rig: Rig) {
  const starts: HostedTable[] = [];
  const writes: (readonly CatalogUpdate[])[] = [];
  const start = (hosted: HostedTable) => {
    starts.push(hosted);
    return { updated: (updates: readonly CatalogUpdate[]) => void writes.push(updates) };
  };
  rig.services.set(table.name, { table, start });
  return { starts, writes };
}

test(
  "an empty shard has no timer and starts no service",
  withShard(async (rig) => {
    const { starts } = host(rig);
    await rig.failOver();
    await rig.list();
    expect([rig.timerCount, starts.length]).toEqual([0, 0]);
  }),
);

test(
  "a poll returns the writes under its prefix, once they are committed",
  withShard(async (rig) => {
    const { revision } = await rig.poll(undefined);
    let keys: string[] | undefined;
    void rig.poll(revision, "b").then(({ updates }) => (keys = updates.map(({ key }) => key)));
    await rig.write(put("a"));
    rig.uncommitted = [];
    void rig.write(put("b1"), put("c"), put("b2"));
    await rig.pass(100);
    expect(keys).toBeUndefined();
    rig.commit();
    await rig.pass(1);
    expect(keys).toEqual(["b1", "b2"]);
  }),
);

test(
  "after a failover only a watcher that is current continues",
  withShard(async (rig) => {
    const [behind, current] = [await rig.version(put("a")), await rig.version({ kind: "delete", key: "a" })];
    await rig.shard.write({ ...table, name: "others" }, [put("a")]);
    rig.compact();
    await rig.failOver();
    expect(await rig.poll(behind)).toEqual({ updates: [], revision: undefined });
    expect(await rig.poll(current + 9)).toEqual({ updates: [], revision: undefined });
    expect(await rig.poll(current)).toEqual({ updates: [], revision: current });
  }),
);

test(
  "a watcher that is 4 MiB behind is told to start again",
  withShard(async (rig) => {
    const { revision } = await rig.poll(undefined);
    const versions: number[] = [];
    while (versions.length < 4) versions.push(await rig.version(put("a", { value: new Uint8Array(1_100_000) })));
    expect((await rig.poll(revision)).revision).toBeUndefined();
    expect((await rig.poll(versions[0])).revision).toBe(versions[1]);
  }),
);

test(
  "an idle table forgets its writes after two minutes, and a current watcher goes on",
  withShard(async (rig) => {
    const { revision } = await rig.poll(undefined);
    const version = await rig.version(put("a"));
    await rig.pass(121_000);
    expect(await rig.poll(version)).toEqual({ updates: [], revision: version });
    expect((await rig.poll(revision)).revision).toBeUndefined();
    const next = await rig.version(put("b"));
    expect((await rig.poll(version)).revision).toBe(next);
  }),
);

test(
  "a service starts with its table's first entry and with each load, and is fenced by the next",
  withShard(async (rig) => {
    const { starts, writes } = host(rig);
    await rig.write(put("a"));
    const hosted = starts[0]!;
    rig.uncommitted = [];
    const writing = hosted.write([put("b")]);
    await rig.pass(10);
    expect([hosted.size, hosted.get("b")?.key, writes]).toEqual([2, "b", []]);
    rig.commit();
    await writing;
    expect(writes).toMatchObject([[{ key: "b", cause: "write" }]]);

    await rig.failOver();
    expect(hosted.signal.aborted).toBe(true);
    await expect(hosted.write([put("c")])).rejects.toMatchObject({ code: "NOT_COORDINATOR" });
    await expect(hosted.confirm()).rejects.toMatchObject({ code: "NOT_COORDINATOR" });
    expect(starts[1]!.list({}).entries).toMatchObject([{ key: "a" }, { key: "b" }]);
  }),
);

test(
  "entries expire in steps, also after a failover, unless they were put again",
  withShard(async (rig) => {
    const { writes } = host(rig);
    await rig.write(...Array.from({ length: 451 }, (_, at) => put(`k${at}`, { expiresAtMs: 2_000 })));
    await rig.write(put("k0"), put("late", { expiresAtMs: 10_000 }));
    await rig.failOver();
    await rig.pass(5_000);
    expect(await rig.keys()).toHaveLength(452);
    rig.wallMs = 2_000;
    await rig.pass(2_000);
    expect(await rig.keys()).toEqual(["k0", "late"]);
    expect(writes.filter(([first]) => first!.cause === "expiry").map(({ length }) => length)).toEqual([200, 200, 50]);
  }),
);

test(
  "the next leader notices a fencing that no leader saw",
  withShard(async (rig) => {
    const { writes } = host(rig);
    const owned = (onFenced: string) => ({ owner: { ...rig.owner, onFenced } });
    const changes = [put("queue", owned("delete")), put("session", owned("release")), put("taken", owned("delete"))];
    await rig.write(...changes);
    await rig.write(put("taken"));
    rig.shard.close("deposed");
    rig.brokers.get(1)!.fencings += 1;
    await rig.failOver();
    await rig.pass(10);
    expect(writes.at(-1)).toMatchObject([
      { key: "queue", cause: "fencing", entry: undefined },
      { key: "session", cause: "fencing", entry: { owner: undefined, releasedAtMs: 1_000, value: Uint8Array.of(1) } },
    ]);
    await expect(rig.write(...changes)).rejects.toMatchObject({ code: "STALE_BROKER_EPOCH" });
    await rig.failOver();
    expect((await rig.list()).entries).toMatchObject([{ key: "session", releasedAtMs: 1_000 }, { key: "taken" }]);
  }),
);
