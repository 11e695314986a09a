// Settings files and paths as people write them.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parsePath } from "../src/parsing/paths.ts";
import { readSettingsFile } from "../src/parsing/settings-file.ts";
import { directory, varve } from "./in-process.ts";

function save(content: string | Buffer): string {
  const path = join(directory, "settings.yaml");
  writeFileSync(path, content);
  return path;
}

const settings = "broker.rack: 007\nbroker.host: 2.50\nnode.id: 0x10\ninsecure: True\nhttp.listener:\n";

test.each([
  ["UTF-8", settings],
  ["a BOM and CRLF", `\ufeff${settings.replaceAll("\n", "\r\n")}`],
  ["CR", settings.replaceAll("\n", "\r")],
  ["UTF-16", Buffer.from(`\ufeff${settings}`, "utf16le")],
  ["a Latin-1 comment", Buffer.from(`# Zürich\n${settings}`, "latin1")],
])("text settings stay as written in a file with %s", async (_, content) => {
  const values = { "broker.rack": "007", "broker.host": "2.50", "node.id": 16, insecure: true, "http.listener": "" };
  expect(Object.fromEntries(await readSettingsFile(save(content)))).toEqual(values);
});

test.each([
  ["data.dir is empty", "data.dir:\n"],
  ["data.dir uses the variable VOLUME, which is not set", `data.dir: \${VOLUME}/varve\n`],
  ["~user is not expanded", "data.dir: ~ada/varve\n"],
  ['not "1.000"', "num.partitions: 1.000\n"],
  ["line 2: invalid UTF-8", Buffer.from("node.id: 1\nbroker.rack: Zürich\n", "latin1")],
  ["holds no settings", "node.id=1\n"],
  ["line 2 is key=value, as in a properties file", "# Node\nnode.id = 1\nlistener=127.0.0.1:0\n"],
  ["line 2 is key=value", "node.id: 1\nlog.level=warn\n"],
  ['line 3: "node.id" is set twice', "node.id: 1\n\nnode.id: 2\n"],
  ['line 1: "*.example.com" names no anchor', "gateway.allowed.hosts: *.example.com\n"],
  ["is already used by listener", "listener: 127.0.0.1:7\nkafka.listener: 127.0.0.1:7\n"],
  ["has nested settings", "node:\n  id: 1\n"],
])("the server exits with 78: %s", async (message, content) => {
  expect(await varve("server", "-c", save(content))).toMatchObject({ code: 78, err: expect.stringContaining(message) });
});

test("aliases and lists are read", async () => {
  const values = await readSettingsFile(
    save("broker.host: &h 01\nbroker.rack: *h\nsuper.users: &u [*h, 2.0]\nlistener: *u\n"),
  );
  expect([...values.values()]).toEqual(["01", "01", ["01", "2.0"], ["01", "2.0"]]);
});

test("nested, invalid and unknown settings are reported together", async () => {
  const { err } = await varve("server", "-c", save("node:\n  id: 1\nnum.partitions: many\ncolour: red\n"));
  expect(err).toMatch(/node has nested settings.*\n.*not "many"\n.*"colour" is not a setting/);
});

test.each([
  [21, "and 1 more error\n"],
  [100, "and 80 more errors"],
  [50_000, "50000 keys, of which 50000 are not settings"],
])("of %i unknown keys, the first few are named and the rest counted", async (length, count) => {
  const { code, err } = await varve("server", "-c", save(Array.from({ length }, (_, at) => `k${at}: v\n`).join("")));
  expect([code, err]).toEqual([78, expect.stringMatching(`"k0" is not a setting[^]*${count}`)]);
  expect(err.split("\n").length).toBeLessThan(25);
});

const environment = new Map([["HOME", "/home/ada"]]);

test.each(["~/data", "$HOME/data", `\${HOME}/data`])("%s is in the home directory", (text) => {
  expect(parsePath("data.dir", text, { environment, say: expect.unreachable })).toBe("/home/ada/data");
});

test("a data directory that was created under its unexpanded name is still found", () => {
  const path = join(directory, `\${HOME}`);
  mkdirSync(path);
  const said: string[] = [];
  expect(parsePath("data.dir", path, { environment, say: (line) => said.push(line) })).toBe(path);
  expect(said).toEqual([expect.stringContaining("not expanded")]);
});

test.each([
  "produce t $UNSET/x",
  "log dump $UNSET/x",
  "down --data-dir $UNSET/x",
  "group import g $UNSET/x",
  "group seek g --to file:$UNSET/x",
  "replay plan t --to-file $UNSET/x",
])("varve %s expands its path", async (line) => {
  expect(await varve(...line.split(" "))).toMatchObject({
    code: 2,
    err: expect.stringContaining("UNSET, which is not set"),
  });
});
