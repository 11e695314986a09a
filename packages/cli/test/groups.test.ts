// `varve group` and the ranges, filters and groups of `varve consume`, against a real server.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Writable } from "node:stream";
import { connect, type GroupConsumer, toOffset, type Varve } from "@varve/client";
import { aggregate } from "@varve/client/state";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { directory, server, varve, varveInto } from "./in-process.ts";

const noonMs = Date.UTC(2026, 4, 1, 12);
const patience = { timeout: 30_000 };
let client: Varve;

const cli = (line: string) => varve(...line.split(" "));
const numbers = (out: string) => [...out.matchAll(/\d+/g)].map(Number).sort((a, b) => a - b);
const read = async (line: string) => numbers((await cli(`consume ${line}`)).out);
const offsets = async (group: string) => (await client.admin.groups.offsets(group)).map(({ offset }) => offset);

/** Record `offset` of `partition` has n = 100 × partition + offset, and is `offset` minutes past noon. */
async function createTopic(name: string, ...counts: readonly number[]): Promise<void> {
  await client.admin.createTopic({ name, partitions: counts.length, config: { "retention.ms": -1 } });
  const records = counts.flatMap((length, partition) =>
    Array.from({ length }, (_, at) => ({
      partition,
      value: `{"n":${100 * partition + at}}`,
      timestamp: noonMs + at * 60_000,
    })),
  );
  await client.send(name, records);
}

function file(content: string): string {
  const path = join(directory, "offsets.txt");
  writeFileSync(path, content);
  return path;
}

beforeAll(async () => {
  client = await connect(server.address);
  await createTopic("orders", 8, 4);
  expect(await cli("group ls --format json")).toMatchObject({ code: 0, out: "[]\n" });
  await client.admin.groups.seek("fixed", { offset: 2 }, { topics: ["orders"] });
});

afterAll(() => client.close());

describe("consume", () => {
  test("-g -n 5 continues where the last run stopped", async () => {
    const runs = [];
    for (let run = 0; run < 4; run += 1) runs.push(await read("orders -g paged -n 5"));
    expect(runs.map(({ length }) => length)).toEqual([5, 5, 2, 0]);
    expect(new Set(runs.flat()).size).toBe(12);
    expect(await cli("consume orders -g paged --from @1")).toMatchObject({
      out: "",
      err: expect.stringContaining("override --from"),
    });
  });

  test("-g commits nothing that standard output has not accepted", async () => {
    const [blocked, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const stream = new Writable({
      write(_chunk, _encoding, done) {
        blocked.resolve();
        void released.promise.then(() => done());
      },
    });
    const running = varveInto(stream, ["consume", "orders", "-g", "blocked"]);
    await blocked.promise;
    expect(await client.admin.groups.lag("blocked")).toMatchObject({ lag: 12 });
    expect(await offsets("blocked")).toEqual([0, 0]);
    released.resolve();
    await running;
    expect(await offsets("blocked")).toEqual([8, 4]);
  });

  test("-g also reads the partitions of a member that disappears just after its own share", async () => {
    let assignments = 0;
    // The second assignment returns the command's share, after it has left.
    const onAssigned = () => void (++assignments === 2 && other.close());
    const other: GroupConsumer = client.consume("orders", { group: "shared", from: "earliest", onAssigned });
    await other.ready();
    expect(await read("orders -g shared")).toHaveLength(12);
  });

  test("--where counts only matches, and a group moves past the rest", async () => {
    expect(await read("orders -p 0 --where value.n>2 -n 2")).toEqual([3, 4]);
    expect(await read("orders -g filtered --where value.n==101")).toEqual([101]);
    expect(await offsets("filtered")).toEqual([8, 4]);
  });

  test.each(["", " -g bounded"])("--until an offset ends shorter partitions at their end%s", async (group) => {
    const { code, out } = await cli(`consume orders --from @3 --until @6${group}`);
    expect([code, numbers(out)]).toEqual([0, [3, 4, 5, 103]]);
    if (group !== "") expect(await offsets("bounded")).toEqual([6, 4]);
  });

  test.each([
    ["alone", []],
    ["grouped", ["-g", "timed"]],
  ])("--follow waits for a future --until (%s)", async (topic, flags) => {
    await createTopic(topic, 1);
    const deadlineMs = Date.now() + 600_000;
    let out = "";
    const stream = new Writable({
      write(chunk, _encoding, done) {
        out += chunk;
        done();
      },
    });
    const running = varveInto(stream, ["consume", topic, "--follow", "--until", String(deadlineMs), ...flags]);
    await expect.poll(() => numbers(out), patience).toEqual([0]);
    await client.send(topic, [{ value: "1" }, { value: "2", timestamp: deadlineMs }, { value: "3" }]);
    using _ = vi.spyOn(Date, "now").mockReturnValue(deadlineMs);
    expect([(await running).code, numbers(out)]).toEqual([0, [0, 1]]);
  });

  test.each([
    ["--from @99", 1, "orders starts at offset 0 and ends at 8"],
    ["--from @4 --until @2", 2, "--until @2 is before --from @4"],
    ["--until 2020-01-01", 0, "no records lie between"],
    ["--from end --until @99", 0, "no records lie between"],
    ["-o -3", 2, "add a unit"],
    ["-g fixed -p 0", 2, "cannot be combined"],
    ["-g fixed --where value.n>", 2, "filter"],
  ])("%s prints nothing and says why", async (flags, code, message) => {
    expect(await cli(`consume orders ${flags}`)).toEqual({ code, out: "", err: expect.stringContaining(message) });
  });
});

describe("group", () => {
  test.each([
    ["--to start", [0, 0]],
    ["--to end", [8, 4]],
    ["--to @6", [6, 4]],
    ["--to 2026-05-01T12:05 --skip-unread", [5, 4]],
    ["--to 2026-05-01T12:01", [1, 1]],
    ["--to end -p 1", [3, 4]],
    ["--to group:fixed", [2, 2]],
    ["--shift -1", [2, 2]],
    ["--shift -9", [0, 0]],
    ["--shift +2", [5, 4]],
  ])("seek %s previews, and commits %j with --yes", async (flags, expected) => {
    await cli("group seek moved -t orders --to @3 --yes");
    expect(await cli(`group seek moved ${flags}`)).toMatchObject({
      code: 7,
      out: expect.stringContaining("would be moved"),
    });
    expect((await cli(`group seek moved ${flags} --yes --dry-run`)).code).toBe(0);
    expect(await offsets("moved")).toEqual([3, 3]);
    expect((await cli(`group seek moved ${flags} --yes`)).code).toBe(0);
    expect(await offsets("moved")).toEqual(expected);
  });

  test("why shows a seek's offsets, and --undo restores them", async () => {
    await cli("group seek undone -t orders --to @3 --yes");
    await cli("group seek undone --to end --yes");
    expect((await cli("group why undone")).out).toMatch(/seek +orders-0 3 -> 8, orders-1 3 -> 4/);
    expect(await cli("group seek undone --undo")).toMatchObject({ code: 7, out: expect.stringContaining("rereads 5") });
    await cli("group seek undone --undo --yes");
    expect(await offsets("undone")).toEqual([3, 3]);
  });

  test("a pipeline's rewind is rejected, and rebuild plans before it deletes the state", async () => {
    await client.admin.createTopic({ name: "clicks", partitions: 1 });
    await client.send("clicks", [
      { key: "ada", value: "1" },
      { key: "ada", value: "2" },
    ]);
    async function count(): Promise<number | undefined> {
      const counts: number[] = [];
      const options = { id: "count", topics: "clicks", until: "end", initial: 0, add: (sum) => sum + 1 } as const;
      await aggregate(client, options, ({ value }) => counts.push(value));
      return counts.at(-1);
    }
    expect(await count()).toBe(2);
    expect((await cli("group seek count --to -10m --yes")).err).toContain("varve group rebuild");
    expect(await cli("group rebuild count")).toMatchObject({
      code: 7,
      out: expect.stringMatching(/rereads 2.*would be deleted/s),
    });
    expect(await count()).toBeUndefined();
    expect((await cli("group rebuild count --yes")).code).toBe(0);
    expect((await cli("group seek count --undo --yes")).err).toContain("cannot be undone");
    expect(await count()).toBe(2);
    await client.admin.groups.delete("count");
  });

  test("the JSON of a seek to another group has the same fields as that of any seek", async () => {
    const { out } = await cli("group seek moved --to group:fixed --yes --format json");
    expect(Object.keys(JSON.parse(out)).sort()).toEqual([
      "applied",
      "groupId",
      "isNewGroup",
      "memberCount",
      "partitions",
    ]);
  });

  test.each([
    ["seek fixed --to @99", 1, "past the end"],
    ["seek fixed --to end -p 0,2", 3, "no partition 2"],
    ["seek fixed --to end -t orders -t ordres", 3, "ordres"],
    ["seek fixed --to group:typo", 3, "group typo has no committed offsets"],
    ["seek fixed --to end --shift 1", 2, "either --to or --shift"],
    ["seek fixed --to 2026-05-01T12:05", 2, "skip 5 unread records"],
    ["seek fixed --to 2099-01-01 --skip-unread", 2, "in the future"],
    ["seek fixed --handled-at 2020-01-01", 1, "the history of group fixed starts at"],
    ["seek fixed --handled-at @3", 2, "is a time"],
    ["seek fixed --undo", 2, "no seek that replaced an offset"],
    ["seek fixed --undo --to end", 2, "either --to"],
    ["rebuild fxied", 3, "no pipeline fxied"],
    ["seek fixed --to -3", 2, "--shift -3"],
    ["seek fxied --to end", 3, "does not exist"],
    ["import fixed missing.txt", 3, "no such file"],
  ])("%s names the cause and changes nothing", async (line, code, message) => {
    expect(await cli(`group ${line} --yes`)).toMatchObject({ code, err: expect.stringContaining(message) });
    expect(await offsets("fixed")).toEqual([2, 2]);
  });

  test.each([
    ["orders 1 x", 2, "line 2"],
    ["orders 1 5", 1, "past the end of orders-1"],
    ["orders 2 0", 3, "no partition 2"],
    ["ordres 1 0", 3, "ordres"],
  ])("an offsets file that ends in %j changes nothing", async (line, code, message) => {
    const ended = await varve("group", "seek", "fixed", "--to", `file:${file(`orders 0 7\n${line}`)}`, "--yes");
    expect(ended).toMatchObject({ code, err: expect.stringContaining(message) });
    expect(await offsets("fixed")).toEqual([2, 2]);
  });

  test.each([
    ["text", ""],
    ["json", "note"],
  ])("import restores a %s export", async (format, metadata) => {
    const position = { topic: "orders", partition: 1, offset: 3 };
    await client.admin.groups.seek("saved", { offsets: [{ ...position, metadata: "note" }] });
    const { out } = await cli(`group export saved --format ${format}`);
    await varve("group", "import", format, file(out), "--yes");
    expect(await client.admin.groups.offsets(format)).toMatchObject([{ ...position, metadata }]);
  });

  test.each(["text", "json"])("a %s export keeps a pattern's newer topics from being skipped", async (format) => {
    const [group, topics] = [`by-${format}`, new RegExp(`${format}\\..*`)];
    const readAll = async (id: string, from?: "earliest") =>
      (await Array.fromAsync(client.consume(topics, { group: id, from, until: "end" })))
        .map(({ topic }) => topic)
        .sort();
    await createTopic(`${format}.read`, 1);
    expect(await readAll(group, "earliest")).toEqual([`${format}.read`]);
    await createTopic(`${format}.before`, 1);
    const { out } = await cli(`group export ${group} --format ${format}`);
    await createTopic(`${format}.after`, 1);
    const imported = await varve("group", "import", `${group}-copy`, file(out), "--yes");
    expect(imported).toMatchObject({ code: 0, out: expect.stringContaining(`${format}.before`), err: "" });
    expect(await readAll(`${group}-copy`)).toEqual([`${format}.after`, `${format}.before`]);
    const part = ["--to", `file:${file(out)}`, "--topic", `${format}.read`, "--yes"];
    expect(await varve("group", "seek", group, ...part)).toMatchObject({ code: 0 });
    const plain = await varve("group", "import", `${group}-plain`, file(`${format}.read 0 1`), "--yes");
    expect(plain.err).toContain("gets no topic pattern");
  });

  test("lag counts no expired records, and all of an added partition", async () => {
    await createTopic("expiring", 8);
    await read("expiring -g late -n 2");
    await client.admin.deleteRecords("expiring", [{ partition: 0, before: toOffset(5) }]);
    await client.admin.createPartitions("expiring", 2);
    await client.send("expiring", { partition: 1, value: "100" });
    const { code, out } = await cli("group lag late --max 4 --format json");
    expect([code, (await cli("group lag late --max 3 --watch")).code]).toEqual([0, 7]);
    expect(JSON.parse(out).partitions).toMatchObject([
      { committed: 2, lag: 3 },
      { committed: null, lag: 1 },
    ]);
    expect(await read("expiring -g late")).toEqual([5, 6, 7, 100]);
  });

  test("an active group is shown safely, and can be neither moved nor deleted", async () => {
    await using member = client.consume("orders", { group: "live", from: "earliest", clientId: "evil\u202e" });
    await member.ready();
    expect((await cli("group ls")).out).toMatch(/^live +stable +1$/m);
    expect((await cli("group desc live")).out).toMatch(/evil\\u202e .* orders\[0-1\]/);
    expect((await cli("group lag live")).out).toContain(member.memberId);
    for (const line of ["seek live --to end", "seek live --to end --yes", "rm live --yes", "rm live -t orders --yes"]) {
      const { code, out, err } = await cli(`group ${line}`);
      expect([code, out + err]).toEqual([1, expect.stringMatching(/NON_EMPTY_GROUP|GROUP_SUBSCRIBED_TO_TOPIC/)]);
    }
    expect(await offsets("live")).toEqual([0, 0]);
    member.close();
    await member.closed;
    expect((await cli("group why live")).out).toMatch(/member-joined.*\n.*member-left/);
  });

  test("rm deletes one topic's offsets or the group, only with --yes", async () => {
    await createTopic("returns", 1);
    await cli("group seek old -t orders -t returns --to end --yes");
    expect(await cli("group rm old")).toMatchObject({
      code: 7,
      out: "old would be deleted with 3 committed offsets\n",
    });
    await cli("group rm old -t orders --yes");
    expect(await offsets("old")).toEqual([1]);
    expect((await cli("group rm old typo --yes")).code).toBe(6);
    for (const verb of ["desc", "lag", "why", "export", "rm"]) expect((await cli(`group ${verb} old`)).code).toBe(3);
  });
});

test("partition commands cover the offsets topic, which topic ls hides", async () => {
  expect((await cli("topic ls")).out).not.toContain("__consumer_offsets");
  expect((await cli("partition ls")).out).toContain("__consumer_offsets");
});

test("health and desc count a group's own dead letters in a shared topic, until they are settled", async () => {
  await createTopic("refunds", 3);
  const options = { from: "earliest", until: "end", deadLetter: "refunds.dlq", retry: { attempts: 1 } } as const;
  for (const [group, failing] of [
    ["payer", 2],
    ["notifier", 1],
  ] as const) {
    await client.run("refunds", { ...options, group, onError() {} }, ({ offset }) => {
      if (offset < failing) throw new Error("the bank is closed");
    });
  }
  const warnings = async () => (await cli("cluster health")).out.match(/group \w+ has .* dead letters? in \S+/g);
  expect(await warnings()).toEqual([
    "group payer has 2 dead letters in refunds.dlq",
    "group notifier has 1 dead letter in refunds.dlq",
  ]);
  expect((await cli("group desc payer")).out).toContain("2 dead letters in refunds.dlq: `varve queue errors payer");
  expect(await cli("queue discard payer --all --yes")).toMatchObject({ code: 0 });
  expect(JSON.parse((await cli("group desc payer --format json")).out).deadLetters).toEqual({
    topic: "refunds.dlq",
    count: 0,
    isExact: true,
  });
  await client.admin.deleteTopic("refunds.dlq");
  expect(await warnings()).toBeNull();
  expect((await cli("group desc notifier")).out).toContain("an unknown number of dead letters in refunds.dlq");
});

test("health lists a queue's dead letters until they are settled", async () => {
  await createTopic("payments", 1);
  const worker = client.work("payments", { group: "charger" }, (job) => job.reject());
  const warnings = async () => (await cli("cluster health")).out.match(/queue \w+ has .* dead letters? in \S+/g);
  await expect.poll(warnings, patience).toEqual([expect.stringMatching(/^queue charger has 1 dead letter in /)]);
  worker.close();
  await worker;
  expect(await cli("queue discard charger --all --yes")).toMatchObject({ code: 0 });
  expect(await warnings()).toBeNull();
});

test("desc and health show a stuck sink, which is skipped but not moved", async () => {
  await createTopic("sales", 1);
  await using consumer = client.consume("sales", { group: "totals", from: "earliest", positionsIn: "database" });
  await consumer.ready();
  const waits = client.reportWaits({ kind: "sink", name: "totals", topics: ["sales"] });
  const record = { topic: "sales", partition: 0, offset: 0 };
  const skip = () => consumer.commit({ ...record, offset: 1 }).then(() => waits.close());
  waits.set("sales-0", { error: new Error("no column"), ...record, sinceMs: Date.now() - 180_000, skip });
  const command = "group skip totals --topic sales --partition 0 --offset 0";
  await expect
    .poll(async () => (await cli("group desc totals")).out, patience)
    .toMatch(new RegExp(`! waiting at sales-0 offset 0 for 3m.*: no column\n.*${command}`));
  expect((await cli("cluster health")).out).toContain(
    "sink totals has waited at sales-0 offset 0 for 3 min: no column",
  );
  expect((await cli("group seek totals --to end --dry-run")).err).toContain("rewindSink");
  expect((await cli("group skip totals --topic sales")).err).toContain("give --topic, --partition and --offset");
  expect(await cli(command)).toMatchObject({ code: 0, out: "sink totals is past sales-0 offset 0\n" });
});

test("adding partitions names the groups whose moved keys will wait", async () => {
  await createTopic("growing", 8);
  await read("growing -g behind -n 3");
  expect((await cli("topic alter growing --partitions 2 --dry-run")).err).toContain("group behind is 5 records behind");
  const { waits } = JSON.parse((await cli("topic alter growing --partitions 2 --format json")).out);
  expect(waits).toEqual([{ kind: "group", name: "behind", backlog: 5 }]);
});
