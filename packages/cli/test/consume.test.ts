// What `consume` selects, and what reaches a terminal.

import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { connect } from "@varve/client";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { closedAddress, directory, server, startServer, varve, varveInto, watch } from "./in-process.ts";

const controlCodes = "a\u001b[2J\u009b\r\tü";

beforeAll(async () => {
  await varve("topic", "create", "t", "-p", "4", "-c", "retention.ms=-1");
  await using client = await connect(server.address);
  await client.send(
    "t",
    ["zero", "one", controlCodes].map((value, partition) => ({ value, partition })),
  );
  await client.send(
    "t",
    [6, 7, 8, 9, 14, 10].map((hour) => ({ value: `${hour}h`, partition: 3, timestamp: Date.UTC(2024, 0, 1, hour) })),
  );
  await client.admin.deleteRecords("t", [{ partition: 3, before: 3 }]);
});

test.each(["-p 0 -p 1", "-p 0,1,0"])("%s reads both partitions", async (flags) => {
  const { out } = await varve("consume", "t", ...flags.split(" "));
  expect(out.trim().split("\n").sort()).toEqual(["one", "zero"]);
});

test.each([true, false])("--key prints one key's records, with key.index=%s", async (isIndexed) => {
  const topic = `keyed-${isIndexed}`;
  await varve("topic", "create", topic, "-p", "4", "-c", `key.index=${isIndexed}`);
  await using client = await connect(server.address);
  for (const value of ["1", "2"])
    await client.send(
      topic,
      ["a", "ab", "ü", "b"].map((key) => ({ key, value: key + value })),
    );
  expect(await varve("consume", topic, "--key", "ü")).toMatchObject({ code: 0, out: "ü1\nü2\n" });
  expect((await varve("consume", topic, "--key", "c")).err).toMatch(/searched keyed-\w+-\d for this key/);
  if (!isIndexed) {
    await client.send(
      topic,
      [0, 1, 2, 3].map((partition) => ({ key: "c", value: "placed", partition })),
    );
    expect((await varve("consume", topic, "--key", "c")).out).toBe("placed\n".repeat(4));
  }
  expect((await varve("consume", topic, "--key", "a", "--group", "g")).code).toBe(2);
});

test("a repeated --bootstrap adds an address", async () => {
  expect(await varve("consume", "t", "-p", "0", "-b", server.address, "-b", await closedAddress())).toMatchObject({
    code: 0,
    out: "zero\n",
  });
});

test.each([
  ["--until @2", 0, "", "t-3 starts at offset 3 and ends at 6"],
  ["--from @1777636800000", 1, "", "OFFSET_OUT_OF_RANGE"],
  ["--from 2026-02-30", 2, "", "does not exist"],
  ["--until @99", 0, "9h\n14h\n10h\n", "3 records"],
  ["--until now", 0, "9h\n14h\n10h\n", "3 records"],
  ["-n 2 -n 1", 0, "9h\n", "--count is given 2 times"],
])("%s exits with %i", async (flags, code, out, message) => {
  expect(await varve("consume", "t", "-p", "3", ...flags.split(" "))).toEqual({
    code,
    out,
    err: expect.stringContaining(message),
  });
});

test("a time is a position and not a filter, as the help says", async () => {
  expect((await varve("consume", "t", "-p", "3", "--until", "2024-01-01T12:00")).out).toBe("9h\n");
  const help = (await varve("consume", "--help")).out.replaceAll(/\s+/g, " ");
  expect(help).toMatch(/UTC without a zone.*first record at or after it and is not a filter/);
});

test.each([
  ["--from 2024-01-01T09:30 --until 2024-01-01T12:00", 0, "10h\n", "1 record"],
  ["--from 2024-01-01T09:00 --until 2024-01-01T12:00", 0, "9h\n10h\n", "2 records"],
  ["--from 2024-01-01T09:00 --until 2024-01-01T12:00 --group reader", 0, "9h\n", "1 record"],
  ["--from 3:4", 0, "14h\n10h\n", "2 records"],
  ["--from 0:1,3:4 --until 0:9,3:5", 0, "14h\n", "1 record"],
  ["--from 1:0,3:4 -p 1 --until @9", 0, "one\n", "1 record"],
  ["--until 0:0,3:4", 0, "9h\n", "1 record"],
  ["--from 0:0,3:7", 1, "", "t-3 starts at offset 3 and ends at 6"],
  ["--from 9:0", 3, "", "no partition 9"],
  ["--from 0:0 --until 3:5", 2, "", "--from has no offset for partition 3"],
  ["--from 0:0,3:5 --until 0:1,3:4", 2, "", "the range is empty"],
  ["--from 0:0,0:1", 2, "", "lists partition 0 twice"],
  ["--from 09:30", 2, "", "a time needs its date"],
  ["--from 0:0 --group reader", 2, "", "cannot be combined with --group"],
])("the range %s exits with %i", async (flags, code, out, message) => {
  expect(await varve("consume", "t", ...flags.split(" "))).toEqual({
    code,
    out,
    err: expect.stringContaining(message),
  });
});

test("--follow prints a time range that ends in the future, past a record from a fast clock", async () => {
  await varve("topic", "create", "skewed", "-p", "1");
  await using client = await connect(server.address);
  const nowMs = Date.now();
  const skews = { first: 0, fast: 600_000, old: -600_000, last: 0 };
  await client.send(
    "skewed",
    Object.entries(skews).map(([value, skewMs]) => ({ value, timestamp: nowMs + skewMs })),
  );
  const range = ["--from", String(nowMs), "--until", String(Date.now() + 1_000)];
  expect(await varve("consume", "skewed", "--follow", ...range)).toMatchObject({ code: 0, out: "first\nlast\n" });
});

test.each([
  ["text", true, "a\\u001b[2J\\u009b\\u000d\tü\n"],
  ["json", true, '"a\\u001b[2J\\u009b\\r\\tü"'],
  ["text", false, `${controlCodes}\n`],
])("control codes are escaped only for a terminal (%s, terminal: %s)", async (format, isTTY, expected) => {
  const stream = Object.assign(new PassThrough(), { isTTY });
  await varveInto(stream, ["consume", "t", "-p", "2", "--format", format]);
  expect(await text(stream.end())).toContain(expected);
});

test.each([[[]], [["--follow", "--format", "json"]]])(
  "an unreachable advertised address is named (%j)",
  async (flags) => {
    const advertised = await closedAddress();
    const hidden = await startServer({ "data.dir": `${directory}/hidden`, "advertised.listener": advertised });
    onTestFinished(() => hidden.stop());
    await varve("topic", "create", "t", "--if-not-exists", "-b", hidden.address);
    const command = watch("consume", "t", "-b", hidden.address, ...flags);
    await expect.poll(() => command.err, { timeout: 60_000 }).toContain(`cannot reach ${advertised}`);
    await command.interrupt();
  },
);

test("records of an open transaction need --isolation read-uncommitted", async () => {
  await varve("topic", "create", "pending", "-p", "1");
  await using client = await connect(server.address);
  await client.send("pending", { value: "plain" });
  await client.transaction(async (tx) => {
    await tx.send("pending", { value: "open" });
    for (const command of [
      ["consume", "pending"],
      ["consume", "pending", "--until", "@2"],
    ]) {
      expect(await varve(...command)).toMatchObject({ code: 0, out: "plain\n" });
      expect(await varve(...command, "--isolation", "read-uncommitted")).toMatchObject({
        code: 0,
        out: "plain\nopen\n",
      });
    }
  });
});

test("--rack reads from the follower in that rack", async () => {
  const first = await closedAddress();
  const start = (nodeId: number, overrides: Record<string, string>) =>
    startServer({
      "node.id": String(nodeId),
      "cluster.id": "Jq5m0Xw2TzG7bY4cKs9dLA",
      "controller.quorum.voters": `1@${first}`,
      "data.dir": `${directory}/rack-${nodeId}`,
      "broker.rack": `rack-${nodeId}`,
      "http.listener": "127.0.0.1:0",
      "journal.file.bytes": "1MiB",
      "shutdown.grace.ms": "0",
      ...overrides,
    });
  const nodes = await Promise.all([
    start(1, { "cluster.listener": first }),
    start(2, { "cluster.listener": "127.0.0.1:0", roles: "broker" }),
  ]);
  onTestFinished(async () => {
    for (const node of nodes.toReversed()) await node.stop();
  });
  await using client = await connect(nodes[0].address);
  await client.admin.createTopic({ name: "near", replicationFactor: 2 });
  await client.send("near", { value: "hello" });
  const follower = 3 - (await client.admin.describeTopic("near")).partitions[0]!.leader!;
  // The leader serves the consumer until the follower's metadata and high watermark have caught up.
  await expect
    .poll(
      async () => {
        const consumed = await varve("consume", "near", "-b", nodes[0].address, "--rack", `rack-${follower}`);
        expect(consumed).toMatchObject({ code: 0, out: "hello\n" });
        return (await fetch(`http://${nodes[follower - 1]!.httpAddress}/metrics`)).text();
      },
      { timeout: 20_000 },
    )
    .toMatch(/^varve_follower_fetched_bytes_total [1-9]/m);
});
