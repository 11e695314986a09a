// `produce` against a broker: limits, failures, and resuming after them.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import type { ProduceFlags } from "../src/commands/produce/reader.ts";
import { parseResume, ResumeTracker } from "../src/commands/produce/resume.ts";
import { withCheck } from "../src/commands/produce/resume-check.ts";
import { closedAddress, directory, varve, watch } from "./in-process.ts";

const cli = (line: string) => varve(...line.split(" "));
const numbers = (count: number) => Array.from({ length: count }, (_, at) => String(at + 1));
const stored = async (topic: string) => (await cli(`consume ${topic}`)).out.split("\n").slice(0, -1);
const advice = (err: string) => /--resume \S+/.exec(err)![0];
const patience = { timeout: 60_000 };

function produce(words: string, lines: readonly unknown[]) {
  const file = join(directory, "input");
  writeFileSync(file, lines.map((line) => (typeof line === "string" ? line : JSON.stringify(line))).join("\n"));
  return varve("produce", ...words.split(" "), file);
}

function fakeStdin(stream: PassThrough) {
  return vi.spyOn(process, "stdin", "get").mockReturnValue(stream as never);
}

test.each(["max.message.bytes", "segment.bytes"])("small records fit a topic with a small %s", async (setting) => {
  await cli(`topic create ${setting} -c ${setting}=16KiB`);
  expect(await produce(setting, numbers(6_000))).toMatchObject({ code: 0 });
  expect(await stored(setting)).toEqual(numbers(6_000));
});

test("a 6 MB line is stored once each limit that an error names is raised", async () => {
  const line = "x".repeat(6_000_000);
  await cli("topic create large");
  expect((await produce("large", [line])).err).toContain("--line-bytes-max");
  expect((await produce("large --line-bytes-max 8MiB", [line])).err).toContain("max.message.bytes");
  await cli("topic alter large --set max.message.bytes=8MiB");
  expect(await produce("large --line-bytes-max 8MiB", [line])).toMatchObject({ code: 0 });
  expect((await stored("large")).map(({ length }) => length)).toEqual([line.length]);
});

test.each([
  ["microseconds", { key: "k", value: "x", timestamp: Date.now() * 1000 }, "milliseconds"],
  ["fraction", { key: "k", value: "x", timestamp: 1.5 }, "INVALID_TIMESTAMP"],
  ["partition", { key: "k", value: "x", partition: 3 }, "--repartition"],
  ["oversize", { key: "k", value: "x".repeat(70_000) }, "MESSAGE_TOO_LARGE"],
  ["keyless", { value: "x" }, "INVALID_RECORD"],
  ["syntax", "{oops", "invalid JSON"],
])(
  "a bad line (%s) is named, nothing after it is stored, and the advice completes the input",
  async (topic, bad, message) => {
    await cli(`topic create ${topic} -p 3 -c max.message.bytes=64KiB -c cleanup.policy=compact`);
    const good: unknown[] = numbers(1_000).map((value) => ({ key: value, value }));
    const { code, err } = await produce(`${topic} -i json`, good.toSpliced(600, 0, "", bad));
    expect([code, err]).toEqual([6, expect.stringMatching(`line 602: .*${message}`)]);
    expect((await stored(topic)).sort()).toEqual(numbers(600).sort());
    expect(await produce(`${topic} -i json ${advice(err)}`, good)).toMatchObject({ code: 0 });
    expect((await stored(topic)).sort()).toEqual(numbers(1_000).sort());
  },
);

test("when one partition fails unforeseen, resuming repeats nothing in the others", async () => {
  await cli("topic create uneven -p 2");
  const lines = numbers(6).map((value, at) =>
    JSON.stringify({ value, partition: at % 2, key: "k".repeat(at === 2 ? 2_000 : 1) }),
  );
  const stdin = new PassThrough();
  using _ = fakeStdin(stdin);
  const running = cli("produce uneven -i json");
  stdin.write(`${lines[0]}\n`);
  await expect.poll(() => stored("uneven"), patience).toEqual(["1"]);
  await cli("topic alter uneven --set max.message.bytes=1000");
  stdin.write(`${lines.slice(1).join("\n")}\n`);
  const { err } = await running;
  expect(err).toContain("line 3: ");
  expect(await stored("uneven -p 0")).toEqual(["1"]);
  await cli("topic alter uneven --unset max.message.bytes");
  await produce(`uneven -i json ${advice(err)}`, lines);
  expect([await stored("uneven -p 0"), await stored("uneven -p 1")].join(" ")).toBe("1,3,5 2,4,6");
});

test("an interruption waits for what was sent, and stores no partial line", async () => {
  await cli("topic create stopped");
  const stdin = new PassThrough();
  using _ = fakeStdin(stdin);
  const command = watch("produce", "stopped", "--linger", "1m");
  stdin.write("1\n2\n3");
  await expect.poll(() => stdin.readableLength, patience).toBe(0);
  expect(await command.interrupt()).toBe(130);
  expect(await stored("stopped")).toEqual(["1", "2"]);
  await produce(`stopped ${advice(command.err)}`, ["1", "2", "34"]);
  expect(await stored("stopped")).toEqual(["1", "2", "34"]);
  expect(await produce("stopped --resume 9", ["1"])).toMatchObject({
    code: 1,
    err: expect.stringContaining("same input"),
  });
});

test("any series of failed runs stores each record once, and each partition in order", async () => {
  const failedRun = fc.record({ readCount: fc.nat(30), failing: fc.array(fc.nat(30)) });
  const input = fc.array(fc.constantFrom(0, 1, 2, undefined), { minLength: 20, maxLength: 30 });
  const property = fc.property(input, fc.array(failedRun), (partitions, runs) => {
    const log: number[] = [];
    let token = "1";
    for (const { readCount, failing } of [...runs, { readCount: 30, failing: [] as number[] }]) {
      const tracker = new ResumeTracker(parseResume(token), 3);
      const stopped = new Set<number>();
      for (const [at, partition] of partitions.slice(0, readCount).entries()) {
        const ticket = tracker.next(partition);
        if (ticket === undefined) continue;
        const actual = partition ?? (at + readCount) % 3;
        if (failing.includes(at)) stopped.add(actual);
        if (stopped.has(actual)) tracker.failed(ticket);
        else {
          tracker.stored(ticket);
          log.push(at);
        }
      }
      token = tracker.token();
    }
    const all = [...partitions.keys()];
    expect(log.toSorted((one, other) => one - other)).toEqual(all);
    expect(log.filter((at) => partitions[at] === 0)).toEqual(all.filter((at) => partitions[at] === 0));
  });
  await fc.assert(property, { numRuns: 500 });
});

const rows = (count: number) => numbers(count).map((value) => `${value},x`);

test("nothing is stored from a title, and the advice stores every row once", async () => {
  await cli("topic create titled");
  const lines = ["# Stock", "# All shops", "id,item", ...rows(3)];
  const { code, err } = await produce("titled -i csv", lines);
  expect([code, err.includes("--resume"), await stored("titled")]).toEqual([1, false, []]);
  await produce(`titled -i csv --value-column id ${/--skip-lines \d+/.exec(err)![0]}`, lines);
  expect(await stored("titled")).toEqual(numbers(3));
});

const accented = Buffer.from("é", "latin1");
const envelopes = '{"value":1}\n{"value":2}\n';
const longColumn = `id\n${numbers(40).join("\n")}\n`;

test.each<[string, string, string | Buffer, { flag: string } | { edited: string }, number]>([
  ["field-count", "-i csv", "id,a\n1,x\n2,x,y\n3,x", { edited: "id,a\n1,x\n2,x\n3,x" }, 3],
  ["deleted-row", "-i csv", "id,a\n1,x\nend\n2,x", { edited: "id,a\n1,x\n2,x" }, 2],
  ["open-quote", "-i csv", 'id,a\n1,x\n2,"x\n3,x', { edited: 'id,a\n1,x\n2,"x"\n3,x' }, 3],
  ["delimiter", "-i csv", `${longColumn}41;\n42`, { flag: "--delimiter ," }, 42],
  [
    "encoding",
    "-i csv",
    Buffer.concat([Buffer.from("id,a\n1,x\n2,"), accented]),
    { flag: "--encoding windows-1252" },
    2,
  ],
  ["long-line", "--line-bytes-max 5", "1\n2 and more\n3", { flag: "--line-bytes-max 50" }, 3],
  ["plain-value", "-i json", `${envelopes}{"value":3,"unit":"g"}\n4`, { flag: "-i json-value" }, 4],
  ["no-partition", "-i json", `${envelopes}{"value":3,"partition":9}`, { flag: "--repartition" }, 3],
  ["two-arrays", "-i json", "[1,\n2]\n[3]", { edited: "[1,\n2,3]" }, 3],
])(
  "following the advice after stored records loses and repeats none (%s)",
  async (topic, flags, content, fix, count) => {
    await cli(`topic create ${topic}`);
    const file = join(directory, "input");
    writeFileSync(file, content);
    const { code, err } = await cli(`produce ${topic} ${file} ${flags}`);
    expect(code).toBe(6);
    expect(err).not.toMatch(/--skip-lines|--columns|-i text/);
    if ("edited" in fix) writeFileSync(file, fix.edited);
    else expect(err).toContain(fix.flag.split(" ")[0]);
    expect(
      await cli(`produce ${topic} ${file} ${flags} ${advice(err)}${"flag" in fix ? ` ${fix.flag}` : ""}`),
    ).toMatchObject({ code: 0 });
    expect((await stored(topic)).map((value) => /\d+/.exec(value)![0])).toEqual(numbers(count));
  },
);

test("a token is rejected under flags that renumber the records, and a plain number is accepted", async () => {
  await cli("topic create renumbered");
  const { err, out } = await produce("renumbered -i csv --value-column id --format json", ["id,item", "1,x", "2"]);
  expect(JSON.parse(out)).toMatchObject({ resume: "2", checkedResume: advice(err).split(" ")[1] });
  const lines = ["id,item", ...rows(3)];
  for (const flags of ["-i csv --skip-lines 1", "-i csv --columns a,b", "-i csv --literal-quotes", "-i text"])
    expect(await produce(`renumbered ${flags} ${advice(err)}`, lines)).toMatchObject({
      code: 2,
      err: expect.stringContaining("other flags"),
    });
  const resumed = await produce("renumbered -i csv --value-column id --skip-lines 1 --resume 2", ["Stock", ...lines]);
  expect(resumed).toMatchObject({ code: 0, err: expect.stringContaining("counts records after --skip-lines") });
  expect(await stored("renumbered")).toEqual(numbers(3));
});

test("a token that names partitions is rejected under flags that move records between them", async () => {
  await cli("topic create moved -p 2");
  const flags = {
    input: "text",
    "skip-lines": 0,
    "literal-quotes": false,
    repartition: false,
    partition: 1,
  } as ProduceFlags;
  const token = withCheck("4,p1:2,of2", flags);
  expect(await produce(`moved -p 0 --resume ${token}`, numbers(4))).toMatchObject({ code: 2 });
  for (const accepted of [token, "4,p1:2,of2"]) await produce(`moved -p 1 --resume ${accepted}`, numbers(4));
  expect((await stored("moved")).join("")).toBe("234234");
});

test("the first rows of CSV on a live pipe are stored while it stays open", async () => {
  await cli("topic create live");
  const stdin = new PassThrough();
  using _ = fakeStdin(stdin);
  const running = cli("produce live -i csv --value-column id");
  stdin.write("id,item\n1,x\n2,unfinished");
  await expect.poll(() => stored("live"), patience).toEqual(["1"]);
  stdin.write("\n3\n4,unfinished");
  expect(await running).toMatchObject({ code: 6 });
});

test.each([
  ["list.json", '[\n{"a":1}\n]', "-i json reads"],
  ["list", '[\n{"a":1}\n]', "-i json reads"],
  ["table.CSV", "a,b\n1,2", "-i csv reads"],
])("%s without -i is stored as lines, with a warning that -i text removes", async (name, content, warning) => {
  await cli(`topic create ${name}`);
  const file = join(directory, name);
  writeFileSync(file, content);
  expect(await cli(`produce ${name} ${file}`)).toMatchObject({
    code: 0,
    err: expect.stringMatching(`${warning}.*\n.*stores them again`),
  });
  expect(await stored(name)).toEqual(content.split("\n"));
  expect(await cli(`produce ${name} ${file} -q -i text`)).toMatchObject({ code: 0, err: "" });
});

test("an envelope's delayMs makes a delayed job, and overrides --delay", async () => {
  await cli("topic create later");
  await produce("later -i json --delay 1s", [{ key: "k", value: "call", delayMs: 3_600_000 }]);
  const { key, value, headers, timestamp } = JSON.parse((await stored("later --format json"))[0]!);
  expect([key, value, headers[0][0]]).toEqual(["k", "call", "varve.deliver.at"]);
  expect(headers[0][1] - timestamp).toBeGreaterThan(3_000_000);
});

test("a timestamp in seconds gets a warning, also with --quiet", async () => {
  await cli("topic create seconds");
  const ended = await produce("seconds -i json -q", [{ value: "a", timestamp: 1_700_000_000 }]);
  expect(ended).toMatchObject({ code: 0, err: expect.stringMatching(/line 1.*1970.*milliseconds/) });
});

test("the JSON of consume and of replay copies a topic, with --repartition into a smaller one", async () => {
  for (const topic of ["wide -p 4", "narrow"]) await cli(`topic create ${topic}`);
  const record = { key: { b64: "/wA=" }, value: '\ufeff{"a": 1.0}\r\n', headers: [["h", null]], timestamp: Date.now() };
  await produce("wide -i json -p 3", [record]);
  await produce("narrow -i json --repartition", [(await cli("consume wide --format json")).out]);
  const file = join(directory, "replayed.jsonl");
  await varve("replay", "run", "wide", "--to-file", file, "--state-dir", join(directory, "state"), "--yes");
  await varve("produce", "narrow", file, "-i", "json", "--repartition");
  expect((await stored("narrow --format json")).map((line) => JSON.parse(line))).toMatchObject([record, record]);
});

test.each([true, false])("progress is drawn unless the input is a terminal (%s)", async (isTTY) => {
  await cli("topic create typed --if-not-exists");
  const stderr = Object.assign(new PassThrough(), { isTTY: true });
  using _in = fakeStdin(Object.assign(new PassThrough().end("a\n"), { isTTY }));
  using _err = vi.spyOn(process, "stderr", "get").mockReturnValue(stderr as never);
  await cli("produce typed");
  expect(stderr.readableLength > 0).toBe(!isTTY);
});

test("without a server it says what it is waiting for", async () => {
  const address = await closedAddress();
  const command = watch("produce", "t", "-b", address);
  await expect.poll(() => command.err, patience).toContain(address);
  expect(await command.interrupt()).toBe(130);
});
