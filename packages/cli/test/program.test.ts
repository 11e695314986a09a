// Command parsing and exit codes, against an in-process server.

import { expect, test } from "vitest";
import { groups, tree } from "../src/commands/tree.ts";
import { flagVariable } from "../src/index.ts";
import { directory, varve } from "./in-process.ts";

test.each(Object.keys(groups))("varve %s without a second word lists all of its commands", async (group) => {
  const { code, err } = await varve(group);
  expect(code).toBe(2);
  for (const { path } of tree) if (path[0] === group) expect(err).toMatch(new RegExp(`^ {2}${path[1]}\\b`, "m"));
});

test("every command shows help with its flags, their variables and an example", async () => {
  for (const command of tree) {
    const { code, out } = await varve(...command.path, "--help");
    expect(code).toBe(0);
    expect(out).toContain(`Example:\n  varve ${command.example}`);
    for (const name of Object.keys(command.flags))
      expect(out).toMatch(new RegExp(`--${name}\\b[\\s\\S]*${flagVariable(command, name)}`));
  }
});

test("a count of one has a singular noun", async () => {
  await varve("topic", "create", "single", "--partitions", "1");
  expect((await varve("topic", "desc", "single")).out).toContain(", 1 partition, 0 offsets in use");
});

test("topic alter changes what it names, and leaves the rest", async () => {
  const settings = async () => {
    const { out } = await varve("topic", "desc", "t", "--format", "json");
    const set = (JSON.parse(out) as { settings: { key: string; value: string; isSet: boolean }[] }).settings.filter(
      ({ isSet }) => isSet,
    );
    return Object.fromEntries(set.map(({ key, value }) => [key, value]));
  };
  await varve("topic", "create", "t", "-c", "retention.ms=1d", "-c", "segment.ms=1h", "-c", "retention.bytes=1GiB");
  const change = [
    "topic",
    "alter",
    "t",
    "--set",
    "retention.ms=1h",
    "--set",
    "max.message.bytes=1000",
    "--unset",
    "segment.ms",
  ];
  expect(await varve(...change, "--dry-run")).toMatchObject({ code: 0, err: "" });
  expect(await settings()).toEqual({
    "retention.ms": "86400000",
    "segment.ms": "3600000",
    "retention.bytes": "1073741824",
  });
  const out = "t has retention.ms=1h, max.message.bytes=1000, segment.ms at its default\n";
  expect(await varve(...change)).toEqual({ code: 0, out, err: "" });
  expect(await settings()).toEqual({
    "retention.ms": "3600000",
    "max.message.bytes": "1000",
    "retention.bytes": "1073741824",
  });
});

test("topic alter adds partitions, and changes nothing if the count or a setting is wrong", async () => {
  await varve("topic", "create", "grown", "-p", "2");
  const alter = (...flags: string[]) => varve("topic", "alter", "grown", ...flags);
  expect(await alter("-p", "4", "--dry-run")).toMatchObject({ code: 0, out: "grown could have 4 partitions\n" });
  expect((await alter("-p", "4", "--set", "retention.ms=soon")).code).not.toBe(0);
  expect((await alter("-p", "1", "--set", "retention.ms=1234567")).code).not.toBe(0);
  expect(await alter("-p", "3")).toMatchObject({ code: 0, out: "grown has 3 partitions\n" });
  const { out } = await varve("topic", "describe", "grown", "--format", "json");
  expect(JSON.parse(out).partitions).toHaveLength(3);
  expect(out).not.toContain("1234567");
});

test.each([
  [["topic", "alter", "t"], 2, "give --set or --unset"],
  [
    ["topic", "alter", "t", "--set", "retention.ms"],
    2,
    '--set must be key=value, as in retention.ms=7d, not "retention.ms"',
  ],
  [["topic", "alter", "t", "--set", "retention=1"], 2, '"retention" is not a topic configuration'],
  [["topic", "alter", "nowhere", "--unset", "retention.ms"], 3, "nowhere"],
  [["produce", "t", directory], 2, `${directory}: expected a file, found a directory`],
  [["server", "--config", directory], 2, `${directory}: expected a file, found a directory`],
  [["controller", "add", "2@127.0.0.1:1"], 1, "controller.quorum.voters"],
  [["cluster", "remove", "1"], 1, "The only broker or controller"],
  [["cluster", "drain", "1", "--timeout", "2s"], 7, "`varve partition move`"],
])("varve %j ends with %i", async (words, code, message) => {
  expect(await varve(...words)).toMatchObject({ code, err: expect.stringContaining(message) });
});

test("a JSON error has a code and help even if it is not the cluster's", async () => {
  const { err } = await varve("log", "dump", `${directory}/missing`, "--format", "json");
  expect(JSON.parse(err)).toMatchObject({ error: { code: "NOT_FOUND", help: expect.any(String) } });
});
