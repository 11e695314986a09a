// The disk store, with real LevelDB and so on the real clock.

import { chmodSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { aggregate, keyedState, rebuildState } from "@varve/client/state";
import { expect, onTestFinished, test } from "vitest";
import { startStage } from "./stage.ts";

async function startDiskStage() {
  const stage = await startStage({ clicks: 1, counts: 1 }, { clock: "real" });
  const root = mkdtempSync(join(tmpdir(), "varve-state-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const start = (directory: string, until: "end" | "never") =>
    stage.varve.pipeline(
      { id: "count", topics: "clicks", until, state: keyedState<number>({ directory: join(root, directory) }) },
      (record, tx) => {
        const key = record.keyText()!;
        if (record.value === null) return tx.state.delete(key);
        tx.state.set(key, (tx.state.get(key) ?? 0) + 1);
        return tx.send("counts", { key, value: `${tx.state.get(key)}` });
      },
    );
  /** Counts one click of each key with the store in `directory`. @returns the log event of its restore. */
  async function count(directory: string, ...keys: string[]) {
    await stage.send("clicks", ...keys.map((key) => ({ key, value: "click" })));
    await start(directory, "end");
    return stage.events.findLast(({ event }) => event === "state.restored")!;
  }
  const last = () => stage.cluster.pass(50).then(async () => (await stage.lines("counts")).at(-1));
  return { ...stage, root, start, count, last };
}

test("a restart reads only the changelog's tail", async () => {
  const { count, last } = await startDiskStage();
  await count("one", "ada", "bob", "😀");
  expect(await count("one", "ada")).toMatchObject({ from: 4, records: 0 });
  expect(await count("two", "😀")).toMatchObject({ from: 0, records: 6 });
  expect(await count("one", "😀")).toMatchObject({ records: 2 });
  expect(await last()).toBe("😀=3");
});

test.skipIf(process.platform === "win32")("a store is private, also one that was readable before", async () => {
  const { root, count } = await startDiskStage();
  const store = join(root, "one/count.state");
  await count("one", "ada");
  expect(statSync(store).mode & 0o777).toBe(0o700);
  chmodSync(store, 0o755);
  await count("one", "ada");
  expect(statSync(store).mode & 0o777).toBe(0o700);
});

test("a store is discarded after a rebuild, and when it may have missed a tombstone", async () => {
  const { varve, count, last } = await startDiskStage();
  await count("one", "ada", "ada");
  await rebuildState(varve, "count", { from: "latest" });
  await count("two", "bob", "cy", "dee");
  expect(await count("one", "ada")).toMatchObject({ from: 0 });
  expect(await last()).toBe("ada=1");
  await varve.admin.alterConfigs("count.changelog", { set: { "delete.retention.ms": 0 } });
  expect(await count("two", "ada")).toMatchObject({ from: 0 });
  expect(await last()).toBe("ada=2");
});

test("a store that cannot be opened is restored once its directory is deleted", async () => {
  const { root, count, last } = await startDiskStage();
  await count("one", "ada");
  writeFileSync(join(root, "one/count.state/CURRENT"), "corrupt");
  await expect(count("one", "ada")).rejects.toThrow("delete the directory");
  rmSync(join(root, "one"), { recursive: true });
  await count("one", "ada");
  expect(await last()).toBe("ada=3");
});

test("keys and timers on disk are read in order, over several pages", async () => {
  const { varve, root, startMs, send } = await startDiskStage();
  const names = Array.from({ length: 600 }, (_, at) => `a${at}`);
  const fired: string[] = [];
  const state = keyedState({
    directory: root,
    idleMs: Number.POSITIVE_INFINITY,
    onTimer: ({ key }) => fired.push(key),
  });
  const runAt = async (timestamp: number, body) => {
    await send("clicks", { value: "", timestamp });
    await varve.pipeline({ id: "count", topics: "clicks", until: "end", state }, (_, tx) => body(tx.state));
  };
  await runAt(startMs, (view) => {
    for (const [at, name] of [...names, "b"].entries()) {
      view.set(name, 1);
      view.setTimer(name, startMs + 1 + at);
    }
  });
  await runAt(startMs + 600, async (view) => expect(await view.keys({ prefix: "a" })).toEqual(names.toSorted()));
  expect(fired).toEqual(names);
});

test("two instances cannot share a directory", async () => {
  const { start, stop } = await startDiskStage();
  const first = start("one", "never");
  await first.ready();
  await expect(start("one", "never")).rejects.toMatchObject({
    reason: "store",
    message: expect.stringContaining("give each instance a directory of its own"),
  });
  await stop(first);
});

test("windows on disk close in order, also those that were opened before a restart", async () => {
  const { varve, root, startMs, send } = await startDiskStage();
  const closed: string[] = [];
  for (const seconds of [
    [0, 5, 30],
    [8, 50, 100],
    [130, 170],
  ]) {
    await send(
      "clicks",
      ...seconds.map((second) => ({ key: `u${second % 2}`, value: "", timestamp: startMs + second * 1_000 })),
    );
    const sessions = { window: { gapMs: 10_000 }, graceMs: 40_000, merge: (a: number, b: number) => a + b };
    const options = { id: "count", topics: "clicks", until: "end", directory: root, ...sessions } as const;
    await aggregate(varve, { ...options, initial: 0, add: (count) => count + 1 }, ({ key, endMs, value }) => {
      closed.push(`${key} ${(endMs - startMs) / 1_000}=${value}`);
    });
  }
  expect(closed).toEqual(["u1 5=1", "u0 8=2", "u0 30=1", "u0 50=1", "u0 100=1"]);
});
