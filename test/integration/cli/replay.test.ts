// `varve replay` as a process against a real broker, starting with the commands of its guide.

import { exec } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { connect } from "@varve/client";
import { beforeAll, expect, test } from "vitest";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";
import { stage } from "../../support/processes/stage.ts";

const { directory, server, run } = stage();
const environment = { XDG_STATE_HOME: directory };
const replay = (words: string, ...more: string[]) => run(["replay", ...words.split(" "), ...more], { environment });

function shell(script: string): Promise<{ stdout: string; stderr: string }> {
  const env = { ...bareEnvironment(), ...environment, VARVE_BOOTSTRAP: server.address };
  return promisify(exec)(`set -e; varve() { "${process.execPath}" "${program}" "$@"; }\n${script}`, {
    cwd: directory,
    env,
  });
}

beforeAll(async () => {
  await using varve = await connect(server.address);
  await varve.admin.createTopic({ name: "orders", partitions: 2 });
  const values = ['{"total":40}', '{"total":150}', Uint8Array.of(0xff, 10), "\ufeffé\n", null];
  await varve.send(
    "orders",
    values.map((value) => ({ key: "c42", value, headers: { tenant: "a" }, partition: 1 })),
  );
  await varve.admin.createTopic({ name: "empty", partitions: 2 });
});

test("the commands of the guide work, and its file holds what consume prints", async () => {
  const guide = readFileSync(new URL("../../../docs/replay.md", import.meta.url), "utf8");
  const { stdout, stderr } = await shell(
    [...guide.matchAll(/^```sh\n(.*?)^```$/gms)].map((match) => match[1]).join(""),
  );
  expect(stdout).toMatch(
    /exactly once.*Replayed 5 records.*(No differences in 5 records.\n){2}\{[^\n]*150[^\n]*\nReplayed/s,
  );
  expect(stderr).toContain("2 not JSON, 1 missing a field");
  expect(readFileSync(join(directory, "orders.jsonl"), "latin1")).toBe(
    (await run(["consume", "orders", "--format", "json"])).out,
  );
  expect((await replay("run orders --from -2h --to-topic orders.retry --yes")).out).toContain("already finished");
});

test.each([
  ["run orders --to-topic unconfirmed", 7, "add --yes"],
  ["diff orders unconfirmed", 3, "unconfirmed"],
  ["diff orders empty", 7, "5 missing, 0 extra"],
  ["run orders --yes", 2, "exactly one of"],
  ["run orders --to-stdout --speed fast", 2, "--speed is"],
  ["run orders --to-file . --yes", 2, "not a regular file"],
])("replay %s exits with %i", async (words, exitCode, message) => {
  const { code, out, err } = await replay(words);
  expect([code, out + err]).toEqual([exitCode, expect.stringContaining(message)]);
});

test("an HTTP endpoint gets each value, again after a dropped connection", async () => {
  const received: string[] = [];
  await using endpoint = createServer(async (request, response) => {
    if (received.push(`${request.headers.authorization} ${await text(request)}`) === 1) request.socket.destroy();
    else response.end("ok");
  }).listen(0, "127.0.0.1");
  await once(endpoint, "listening");
  const url = `http://127.0.0.1:${(endpoint.address() as AddressInfo).port}/`;
  expect(await replay(`run orders --until @2 --yes --to-url ${url} --http-header Authorization:t`)).toMatchObject({
    code: 0,
  });
  expect(received).toEqual(['t {"total":40}', 't {"total":40}', 't {"total":150}']);
});

test("a handler module gets records until it throws", async () => {
  const path = join(directory, "handler.mjs");
  writeFileSync(path, "export default (record) => console.log(String(record.json().total));");
  expect(await replay("run orders --yes --to-handler", path)).toEqual({
    code: 6,
    out: "40\n150\n",
    err: expect.stringContaining("offset 2 of orders-1"),
  });
});

test("a quiet replay prints each warning once, on standard error", async () => {
  await using varve = await connect(server.address);
  await varve.admin.createTopic({ name: "prices", partitions: 1, config: { "cleanup.policy": "compact" } });
  // The commit marker leaves an offset without a record, as compaction does.
  await varve.transaction((tx) => tx.send("prices", { key: "a", value: "1" }));
  await varve.transaction(async (tx) => {
    await tx.send("prices", { key: "a", value: "2" });
    const warnings = [expect.stringContaining("open transaction"), expect.stringContaining("may lack keys")];
    const { code, out, err } = await replay("run prices --to-topic old-prices --yes -q");
    expect(code).toBe(0);
    expect(out).toMatch(/^Replayed 1 record.*\n$/);
    expect(err.trimEnd().split("\n")).toEqual(warnings);
    expect(JSON.parse((await replay("run prices --to-stdout -q --format json")).err)).toEqual({ warnings });
  });
});

test("a closed standard output ends the replay quietly", async () => {
  const { stderr } = await shell(
    '{ varve replay run orders --to-stdout --rate 5 --quiet; echo "exit $?" >&2; } | head -n 1',
  );
  expect(stderr).toBe("exit 0\n");
});
