// Backups are taken on machines whose clocks disagree.

import { expect, test } from "vitest";
import { createBackup, expiredBackups, findBackup } from "../../src/index.ts";
import { MemoryStore, signal, site, values } from "./world.ts";

const hourMs = 3_600_000;

async function withHosts(store: MemoryStore, options = {}) {
  const source = await site(store, options);
  await source.run(source.admin.createTopic({ name: "orders", partitions: 1 }));
  const { ports } = source.repository;
  async function backUpWith(errorMs: number) {
    const wallMs = () => ports.clock.wallMs() + errorMs;
    const clock = new Proxy(ports.clock, { get: (real, key) => (key === "wallMs" ? wallMs : real[key].bind(real)) });
    await source.run(source.varve.send("orders", values(1)));
    await source.cluster.pass(1_000);
    return await source.run(createBackup(source.admin.backupCalls, source.openRepository({ clock }), { signal }));
  }
  return { ...source, backUpWith };
}

test.each([
  { errorsMs: [48 * hourMs, 0, 0], warns: [false, true, false], dated: "2 days" },
  { errorsMs: [0, -2 * hourMs, -2 * hourMs], warns: [false, true, false], dated: "2 hours" },
])("the last backup is the latest, and the others expire: %j", async ({ errorsMs, warns, dated }) => {
  await using source = await withHosts(new MemoryStore());
  const backups = [];
  for (const errorMs of errorsMs) backups.push(await source.backUpWith(errorMs));
  const [first, second, last] = backups.map(({ manifest }) => manifest);
  expect(await source.run(findBackup(source.repository, undefined, signal))).toMatchObject({ id: last.id });
  expect(await source.run(expiredBackups(source.repository, last, 1, signal))).toEqual([first.id, second.id]);
  expect(last.id.slice(0, 18)).toBe(new Date(first.timeMs + 2).toISOString().replaceAll(/[-:.Z]/g, ""));
  expect(backups.map(({ warnings }) => warnings.length > 0)).toEqual(warns);
  expect(backups[1].warnings[0]).toMatch(`${first.id} is dated ${dated} after this one`);
});

test("another cluster's backup from the future changes no id", async () => {
  const store = new MemoryStore();
  await using other = await withHosts(store, { seed: 2 });
  const ahead = await other.backUpWith(48 * hourMs);
  await using source = await withHosts(store);
  const { manifest, warnings } = await source.backUpWith(0);
  expect(manifest.id < ahead.manifest.id).toBe(true);
  expect(warnings).toEqual([]);
});
