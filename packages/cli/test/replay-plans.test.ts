// `varve replay` with the file of a plan, and its list of replays.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@varve/client";
import { beforeAll, expect, test } from "vitest";
import { directory, server, varve } from "./in-process.ts";

const state = ["--state-dir", join(directory, "replays")];
const file = join(directory, "plan.json");
const selection = ["--from", "-1h", "--where", 'value > 0 && key != "\u001b[2J"'];
const replay = (verb: string, target: string, ...more: string[]) =>
  varve("replay", verb, "orders", "--to-topic", target, ...state, ...more);

async function send(count: number): Promise<void> {
  await using client = await connect(server.address);
  await client.send(
    "orders",
    Array.from({ length: count }, (_, at) => ({ key: "k", value: `${at}` })),
  );
}

beforeAll(async () => {
  await varve("topic", "create", "orders");
  await send(5);
});

test("a run does what the plan's file says, and the list shows it", async () => {
  expect(await varve("replay", "ls", ...state)).toMatchObject({
    code: 0,
    out: "",
    err: expect.stringContaining("no replays"),
  });
  const shown = await replay("plan", "copy", ...selection, "--count");
  expect(shown.out).toMatch(/Bounds +20\S+Z to end\nFilter +value > 0 && key != "\\u001b\[2J"\nMatches +4 records\n/);
  // PowerShell redirects output as UTF-16.
  writeFileSync(file, `\ufeff${(await replay("plan", "copy", ...selection, "--format", "json")).out}`, "utf16le");
  await send(500);
  expect(await replay("run", "copy", "--plan", file)).toMatchObject({
    code: 7,
    out: expect.stringContaining("5 offsets"),
  });
  for (const wrong of [["other"], ["copy", "--where", "true"]] as const)
    expect(await replay("run", ...wrong, "--plan", file, "--yes")).toMatchObject({
      code: 2,
      err: expect.stringContaining("made for another"),
    });
  expect((await replay("run", "copy", "--plan", file, "--yes")).out).toMatch(
    /^Replayed 4 records.*1 filtered out by value > 0/,
  );
  expect((await replay("run", "copy", ...selection, "--plan", file, "--yes")).out).toContain("already finished");
  expect((await replay("verify", "copy", "--plan", file)).out).toContain("No differences in 4 records");

  writeFileSync(join(state[1]!, "notes.txt"), "not a replay");
  const listed = await varve("replay", "ls", ...state);
  expect(listed).toMatchObject({ code: 0, err: "" });
  expect(listed.out).toMatch(
    /finished +orders +topic copy +20\S+Z to end +5 +0 +4 +1 +0 +value > 0 && key != "\\u001b/,
  );
  expect(JSON.parse((await varve("replay", "ls", ...state, "--format", "json")).out)).toMatchObject([
    { selection: { where: selection[3] }, written: 4 },
  ]);
});

test.for([
  "",
  "null",
  "[]",
  "Replay orders",
  '{"selection":{"topic":"orders","partitions":3}}',
  '{"selection":{"topic":"orders"}}',
])("the file %j is no plan", async (text) => {
  writeFileSync(file, text);
  expect(await replay("run", "never", "--plan", file, "--yes")).toMatchObject({
    code: 2,
    err: expect.stringContaining("plan"),
  });
});

test("a run without --yes gives the times that its relative bounds stand for", async () => {
  const { err } = await replay("run", "timed", "--from", "-1h", "--until", "-1m");
  expect(err).toMatch(/add --yes to run this plan, with --from 20\S+Z --until 20\S+Z, since/);
});
