// Schema registry clients of other languages, and the guide's migration script.
// Needs VARVE_TEST_PEERS=1, Python and Go. The first run installs them.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { nodeTcp } from "@varve/runtime/node";
import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";
import { Subprocess } from "../../../../../test/peers/subprocess.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { avro, optional, registryClient } from "../driver.ts";

const sources = join(import.meta.dirname, "clients");
const environment = join(import.meta.dirname, "../../../../../node_modules/.cache/registry-python");
const patience = { timeout: 600_000 };

const cluster = await startProtocolCluster({ enable: ["registry"], nodes: 1 });
afterAll(cluster.stop);
const url = `http://${cluster.protocolAddresses.registry[0]}`;

async function run(command: string, args: readonly string[]): Promise<string[]> {
  await using child = new Subprocess(command, args);
  return (await child.output()).trim().split("\n");
}

test("confluent-kafka's serializers for Python write and read all three formats", patience, async () => {
  const python = join(environment, "bin/python");
  if (!existsSync(python)) await run("python3", ["-m", "venv", environment]);
  await run(python, ["-m", "pip", "install", "--quiet", "-r", join(sources, "requirements.txt")]);
  const topics = ["avro", "avro", "json", ...Array(3).fill("status"), ...Array(3).fill("service"), "sale"];
  expect(await run(python, [join(sources, "serializers.py"), url])).toEqual([...topics, "409"]);
});

test("franz-go's client registers, checks, deletes and imports", patience, async () => {
  expect(await run("go", ["run", "-C", sources, ".", url])).toEqual([
    ...["AVRO", "PROTOBUF", "JSON"].map((format) => `${format} true true false FULL [1]`),
    "9000 4",
  ]);
});

test("the guide's script copies all that those clients registered, and is safe to repeat", patience, async () => {
  await using copy = await startCluster({ enable: ["registry"] });
  const [from, to] = [cluster, copy].map(({ protocolAddresses }) => protocolAddresses.registry[0]!) as [string, string];
  const [source, target] = [registryClient(nodeTcp, from), registryClient(nodeTcp, to)];
  for (const name of ["a", "b"]) await source("POST /subjects/a%2Fb/versions", avro(optional(name)));
  await source("DELETE /subjects/a%2Fb/versions/1");
  await source("PUT /config/a%2Fb", { compatibility: "FULL" });
  const guide = readFileSync(join(import.meta.dirname, "../../../../../docs/schema-registry.md"), "utf8");
  const script = /```js\n(const \[source, target\].*?)```/s.exec(guide)![1]!;
  for (const _ of [1, 2])
    await run(process.execPath, ["--input-type=module", "-e", script, "script", url, `http://${to}`]);
  for (const line of ["GET /schemas?deleted=true", "GET /config/a%2Fb", "GET /mode"])
    expect((await target(line)).json).toEqual((await source(line)).json);
  await source("POST /subjects/:.dev:o/versions", avro());
  await expect(
    run(process.execPath, ["--input-type=module", "-e", script, "script", url, `http://${to}`]),
  ).rejects.toThrow("Varve has no contexts");
  expect((await target("GET /mode")).json).toEqual({ mode: "READWRITE" });
});
