// The commands of docs/backup.md and their errors, on a directory and real servers.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { connect } from "@varve/client";
import { ClusterError } from "@varve/model";
import { ObjectStoreError } from "@varve/runtime";
import { expect, onTestFinished, test } from "vitest";
import { TransferReport, withStoreAdvice } from "../src/commands/backup/reporting.ts";
import { server, startServer, varve, varveWith } from "./in-process.ts";

const guide = readFileSync(join(import.meta.dirname, "../../../docs/backup.md"), "utf8");

function emptyDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "varve-backup-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Runs the commands of a section. @returns what they print. */
async function follow(heading: string, address: string, url: string): Promise<string[]> {
  const [, block] = new RegExp(`^## ${heading}\n[^]*?^\`\`\`sh\n([^]*?)\n\`\`\``, "m").exec(guide)!;
  const printed: string[] = [];
  for (const line of block!.replaceAll(/\\\n */g, "").split("\n")) {
    const words = line.replace("s3://backups/varve", url).split(" ").slice(1);
    const { code, out, err } = await varveWith({ VARVE_BOOTSTRAP: address }, ...words);
    expect({ line, code, err }).toEqual({ line, code: 0, err: "" });
    printed.push(out);
  }
  return printed;
}

test("the guide backs up a cluster with its largest batch, and restores it and one topic", async () => {
  const url = pathToFileURL(emptyDirectory()).href;
  await using source = await connect(server.address);
  await source.admin.createTopic({ name: "orders", partitions: 1, config: { "max.message.bytes": "12MiB" } });
  const sizes = [5, 12_000_000, 5];
  await using producer = source.producer({ batchBytesMax: 12_500_000 });
  for (const size of sizes) await producer.send("orders", { value: new Uint8Array(size) });
  const [created, listed, verified] = await follow("Taking a backup", server.address, url);
  expect(created).toMatch(/^backup \S+: 1 topic, 12.0 MB, of which 12.0 MB uploaded\n$/);
  expect(listed).toContain(/^backup (\S+):/.exec(created!)![1]);
  expect(verified).toContain("is intact");

  const empty = await startServer({ "data.dir": emptyDirectory() });
  onTestFinished(() => empty.stop());
  const plan = await varveWith({ VARVE_BOOTSTRAP: empty.address }, "backup", "restore", "--from", url);
  expect(plan).toMatchObject({ code: 7, out: expect.stringMatching(/orders +1 +1 +3\n\nwould restore/) });
  await follow("Restoring a cluster", empty.address, url);
  await follow("Restoring one topic", empty.address, url);
  await using target = await connect(empty.address);
  for (const topic of ["orders", "orders.restored"]) {
    const records = target.consume(topic, { from: "earliest", until: "end" });
    expect(await Array.fromAsync(records, ({ value }) => value!.length)).toEqual(sizes);
  }
  const again = await varveWith({ VARVE_BOOTSTRAP: empty.address }, "backup", "restore", "--from", url, "--yes");
  expect(again.err).toMatch(/the cluster is not empty.*add --topic/s);
});

test("--keep and rm delete backups", async () => {
  const url = pathToFileURL(emptyDirectory()).href;
  const json = async (...words) => JSON.parse((await varve("backup", ...words, "--format", "json")).out);
  const first = await json("create", "--to", url);
  const second = await json("create", "--to", url, "--keep", "1");
  expect(second).toMatchObject({ uploadedBytes: 0, removed: [first.id] });
  expect((await varve("backup", "rm", second.id, "--from", url)).code).toBe(7);
  expect(await json("rm", second.id, "--from", url, "--yes")).toMatchObject({ deleted: true, remaining: 0 });
  expect(await json("ls", "--from", url)).toEqual([]);
});

test("the metrics have the age of a backup only once there is one, and ls shows that it is partial", async () => {
  const url = pathToFileURL(emptyDirectory()).href;
  const node = await startServer({ "data.dir": emptyDirectory(), "http.listener": "127.0.0.1:0" });
  onTestFinished(() => node.stop());
  const series = async () =>
    (await (await fetch(`http://${node.httpAddress}/metrics`)).text()).match(/^varve_backup_.*/gm);
  const limit = "varve_backup_max_age_seconds 90000";
  expect(await series()).toEqual([limit]);
  await varveWith({ VARVE_BOOTSTRAP: node.address }, "backup", "create", "--to", url, "--topics", "!logs");
  await expect.poll(series).toEqual([expect.stringMatching(/^varve_backup_age_seconds{kind="partial"} \d/), limit]);
  expect((await varve("backup", "ls", "--from", url)).out).toContain("0 (partial: !logs)");
});

test.each([
  ["create", "--to is required"],
  ["create --to /var/backups", "--to must be file:///directory, or s3://bucket/prefix"],
  ["create --to file:///varve-has-no-such-directory", "the directory does not exist"],
  ["create --to file:///tmp --topics ^orders$", "--topics: a topic pattern is a list of names"],
  ["ls --from file:///tmp --store bucket=b", "--store takes endpoint"],
  ["ls --from file:///tmp --store encryption=AES256", "--store encryption needs an s3: URL in --from"],
  ["restore --from file:///tmp --as copy", "--as needs --topic"],
])("backup %s says what is wrong", async (line, problem) => {
  const { code, err } = await varve("backup", ...line.split(" "));
  expect(err).toContain(problem);
  expect(code).not.toBe(0);
});

test.each([
  ["text", true, "\r\u001b[Krestoring [#####---------------] 25%  3.00 MB of 12.0 MB\r\u001b[K"],
  ["text", false, ""],
  ["json", true, ""],
])("only text on a terminal gets a progress bar, which is erased: %s, %s", (format, isTTY, expected) => {
  const written: string[] = [];
  const context = { flags: { format, throttle: undefined }, say() {}, signal: new AbortController().signal };
  const report = new TransferReport(context, { isTTY, columns: 80, write: (text) => written.push(`${text}`) > 0 });
  report.options.onProgress?.({ step: "restoring", bytes: 3_000_000, totalBytes: 12_000_000 });
  report.clear();
  expect(written.join("")).toBe(expected);
});

test("a long wait for the store is announced at once, and only once", () => {
  const lines: string[] = [];
  const context = { flags: {}, say: (line) => lines.push(line), signal: new AbortController().signal };
  const report = new TransferReport(context);
  const error = new ClusterError("KAFKA_STORAGE_ERROR", "status 429");
  for (const waitMs of [250, 300_000, 300_000]) report.onStoreWait(error, waitMs);
  expect(lines).toEqual(["varve: waiting 5 minutes for the store: status 429"]);
});

test.each([
  [{ throttleMs: 0 }, "keeps throttling"],
  [{ isTransient: true }, "keeps failing"],
  [{}, "the credentials"],
])("the advice fits the store's failure: %j", async (options, advice) => {
  const cause = new ObjectStoreError("unavailable", "key", "failed", options);
  const failing = Promise.reject(new ClusterError("KAFKA_STORAGE_ERROR", cause.message, { cause }));
  await expect(failing.catch(withStoreAdvice)).rejects.toMatchObject({ help: expect.stringContaining(advice) });
});
