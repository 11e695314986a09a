// The commands of docs/mirror.md and their errors, on real servers.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { startServer, varve, varveWith } from "./in-process.ts";

const guide = readFileSync(join(import.meta.dirname, "../../../docs/mirror.md"), "utf8");
const settings = {
  "mirror.allowed.hosts": "127.0.0.1",
  "offsets.topic.num.partitions": "2",
  "share.coordinator.state.topic.num.partitions": "2",
  "catalog.topic.num.partitions": "2",
};
const soon = { timeout: 20_000, interval: 200 };

async function site() {
  const directory = mkdtempSync(join(tmpdir(), "varve-mirror-"));
  const server = await startServer({ ...settings, "data.dir": directory });
  const client = await connect(server.address);
  onTestFinished(async () => {
    await client.close();
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const cli = (line: string) => varveWith({ VARVE_BOOTSTRAP: server.address }, ...line.split(" "));
  const orders = () =>
    Array.fromAsync(client.consume("orders", { from: "earliest", until: "end" }), (record) => record.text());
  return { address: server.address, directory, client, cli, orders };
}

async function eastAndWest() {
  const [east, west] = [await site(), await site()];
  await east.client.admin.createTopic({ name: "orders", partitions: 1 });
  await east.client.send("orders", { value: "first" });
  /** Runs a block of commands in a section. @returns what the last one prints. */
  async function follow(heading: string, block = 0): Promise<string> {
    const section = guide.split(/^## /m).find((text) => text.startsWith(`${heading}\n`))!;
    let printed = "";
    for (const line of [...section.matchAll(/^```sh\n([^`]*)\n```/gm)][block]![1]!.split("\n")) {
      const words = line.replaceAll("east-1:7070", east.address).replaceAll("west-1:7070", west.address).split(" ");
      const { code, out } = await varveWith({}, ...words.slice(1));
      expect({ line, code }).toEqual({ line, code: 0 });
      printed = out;
    }
    return printed;
  }
  return { east, west, follow };
}

test("the guide sets up a standby, and switches over with offsets and jobs", async () => {
  const { east, west, follow } = await eastAndWest();
  await east.client.admin.groups.seek("billing", "latest", { topics: ["orders"] });
  await east.client.queue("mail").add("send", "ada");
  expect(await follow("A standby")).toMatch(/dr +varve:\S+ +standby.*orders +1 +\w+/s);
  expect((await west.cli(`backup create --to file://${west.directory}/backup`)).err).toContain("back up its source");
  expect(await west.cli("mirror promote dr")).toMatchObject({ code: 7, out: expect.stringContaining("would promote") });
  expect(await follow("Switching over")).toMatch(/^promoted \d topics of mirror dr\n$/);
  expect(await west.client.admin.groups.offsets("billing")).toMatchObject([{ offset: 1 }]);
  const sent = Promise.withResolvers();
  const worker = west.client.queue("mail").work({ send: (job) => sent.resolve(job.data) });
  expect(await sent.promise).toBe("ada");
  worker.close();
  await worker;
  expect(await west.cli("mirror status dr")).toMatchObject({ code: 3 });
}, 60_000);

test("the guide fails over, lets the old cluster return, and switches back", async () => {
  const { east, west, follow } = await eastAndWest();
  await follow("A standby");
  await expect.poll(west.orders, soon).toEqual(["first"]);
  await follow("Failing over");
  await east.client.send("orders", { value: "too late" });
  await west.client.send("orders", { value: "second" });
  expect(await east.cli(`mirror create back --from varve://${west.address}`)).toMatchObject({ code: 7 });
  await follow("Returning");
  await expect.poll(async () => (await east.cli("mirror status")).out, soon).toMatch(/orders, paused.*offsets 1 to 1/);
  expect(await east.cli("mirror promote back --yes --wait 1s")).toMatchObject({
    code: 7,
    err: expect.stringContaining("is paused"),
  });
  expect(await east.orders()).toEqual(["first", "too late"]);
  const plan = await east.cli(`mirror create back --from varve://${west.address} --discard --dry-run`);
  expect(plan.err).toMatch(/without transactions.*varve group seek/);
  await follow("Returning", 1);
  expect(await east.orders()).toEqual(["first", "second"]);
}, 60_000);

test("--schemas copies versions with their ids, and the registry opens with the promotion", async () => {
  const { east, west } = await eastAndWest();
  const record = (name: string) => ({ format: "AVRO", text: JSON.stringify({ type: "record", name, fields: [] }) });
  for (const name of ["Old", "Order"]) await east.client.admin.schemas.register(name, record(name));
  await east.client.admin.schemas.delete("Old");
  await west.cli(`mirror create some --from varve://${east.address} --topics orders --schemas`);
  await expect
    .poll(() => west.client.admin.schemas.get({ subject: "Order" }), soon)
    .toMatchObject({ id: 2, version: 1 });
  await expect(west.client.admin.schemas.register("Local", record("Local"))).rejects.toThrow("import mode");
  expect(await west.cli("mirror promote some --yes")).toMatchObject({
    code: 0,
    err: expect.stringContaining("change its password"),
  });
  await expect(west.client.admin.schemas.get({ subject: "Old" })).rejects.toMatchObject({ code: "RESOURCE_NOT_FOUND" });
  expect(await west.client.admin.schemas.register("Local", record("Local"))).toMatchObject({ id: 3 });
}, 60_000);

test("a mirror is paused, resumed, promoted in part and removed", async () => {
  const { east, west } = await eastAndWest();
  await east.client.admin.createTopic({ name: "logs", partitions: 1 });
  await west.cli(`mirror create some --from varve://${east.address} --topics orders,logs`);
  expect((await west.cli("mirror pause some")).out).toBe("paused mirror some\n");
  expect((await west.cli("mirror status")).out).toMatch(/some +varve:\S+ +paused/);
  await west.cli("mirror resume some");
  expect((await west.cli("mirror promote some --topics orders --yes")).out).toBe("promoted 1 topic of mirror some\n");
  expect(await west.cli("mirror remove some")).toMatchObject({ code: 7, out: expect.stringContaining("1 topic") });
  expect(await west.cli("mirror remove some --yes")).toMatchObject({
    code: 0,
    err: expect.stringContaining("change its password"),
  });
  expect(await west.client.admin.listTopics()).toMatchObject([{ name: "orders" }]);
  expect(await west.orders()).toEqual(["first"]);
}, 60_000);

test("a forced promotion names the schemas that are missing", async () => {
  const { east, west } = await eastAndWest();
  await east.client.admin.schemas.register("pay-value", { format: "AVRO", text: '"int"' });
  await west.client.admin.schemas.register("own", { format: "AVRO", text: '"string"' });
  await west.cli(`mirror create some --from varve://${east.address} --topics orders --schemas`);
  const missing = "missing schema: version 1 of subject pay-value (id 1)";
  await expect.poll(async () => (await west.cli("mirror status")).out, soon).toContain(missing);
  expect((await west.cli("mirror promote some --force --yes")).out).toContain(missing);
}, 60_000);

test("a failed TLS handshake with the source names the source's flags", async () => {
  const { east, west } = await eastAndWest();
  expect(await west.cli(`mirror create m --from varve://${east.address} --source-tls`)).toMatchObject({
    code: 1,
    err: expect.stringContaining("--source-tls-ca FILE"),
  });
});

test.each([
  ["create m", "--from is required"],
  ["create m --from kafka-1:9092", "must be kafka://HOST:PORT or varve://HOST:PORT"],
  ["create m --from kafka://127.0.0.1:1", "127.0.0.1:1 is not in the setting mirror.allowed.hosts"],
  ["create m --from kafka://127.0.0.1:1 --source-user ada", "give --source-password-file"],
  ["create m --from kafka://127.0.0.1:1 --source-oauth-client app", "needs --source-oauth-url"],
  ["create m --from kafka://127.0.0.1:1 --acls --map-principal Group:ops=ada", "takes PRINCIPAL=User:NAME"],
  ["promote m --yes", "there is no mirror m"],
])("mirror %s says what is wrong", async (line, problem) => {
  const { code, err } = await varve("mirror", ...line.split(" "));
  expect(err).toContain(problem);
  expect(code).not.toBe(0);
});
