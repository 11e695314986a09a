// The offline log commands on intact and corrupt Kafka and Varve partitions.

import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { json, jsonLines } from "../../support/processes/command.ts";
import { stage } from "../../support/processes/stage.ts";

const kafkaDirectory = join(import.meta.dirname, "../../../packages/storage/log/test/fixtures/orders-0");
const { directory, server, run } = stage();

describe("log", () => {
  test("a partition written by Kafka can be verified and dumped", async () => {
    const [verified, text, dumped] = await Promise.all([
      run(["log", "verify", kafkaDirectory, "--format", "json"]),
      run(["log", "dump", kafkaDirectory, "--records"]),
      run(["log", "dump", kafkaDirectory, "--records", "--format", "json"]),
    ]);
    expect(verified.code).toBe(0);
    const { segments, problems, tornTail } = json(verified.out) as {
      segments: { batches: number }[];
      problems: unknown[];
      tornTail: unknown;
    };
    expect(segments[0]).toEqual({
      file: "00000000000000000000.log",
      batches: 20,
      records: 43,
      firstOffset: 0,
      lastOffset: 46,
      bytes: 3954,
      indexEntries: 8,
      timeIndexEntries: 9,
    });
    expect([problems, tornTail]).toEqual([[], null]);
    const batches = jsonLines(dumped.out) as { lastOffset: number; records: Record<string, unknown>[] }[];
    expect(batches).toHaveLength(segments.reduce((sum, segment) => sum + segment.batches, 0));
    expect(batches.at(-1)!.lastOffset).toBe(202);
    expect(
      batches.flatMap(({ records }) => records).filter(({ control }) => control === "COMMIT").length,
    ).toBeGreaterThan(0);
    // The text has one line per batch and per record of the JSON.
    expect(text.out.trim().split("\n")).toHaveLength(batches.reduce((sum, { records }) => sum + 1 + records.length, 0));
  });

  test("a flipped bit, a bad index entry and a torn tail are each reported with file and position", async () => {
    const corrupt = join(directory, "corrupt-0");
    mkdirSync(corrupt);
    for (const name of readdirSync(kafkaDirectory)) copyFileSync(join(kafkaDirectory, name), join(corrupt, name));
    const change = (name: string, bytes: (whole: Buffer) => Buffer) => {
      const path = join(corrupt, name);
      const changed = bytes(readFileSync(path));
      rmSync(path);
      writeFileSync(path, changed);
    };
    change("00000000000000000000.log", (whole) => {
      whole[100]! ^= 4;
      return whole;
    });
    change("00000000000000000047.index", (whole) => {
      whole[15]! ^= 1;
      return whole;
    });
    change("00000000000000000192.log", (whole) => whole.subarray(0, whole.length - 5));
    const { code, out } = await run(["log", "verify", corrupt, "--format", "json"]);
    expect(code).toBe(1);
    const { problems, tornTail } = json(out) as {
      problems: { file: string; position: number; message: string }[];
      tornTail: object;
    };
    expect(problems).toContainEqual({
      file: "00000000000000000000.log",
      position: 73,
      message: expect.stringMatching(/at byte 73 .*checksum/),
    });
    expect(problems).toContainEqual({
      file: "00000000000000000047.index",
      position: 8,
      message: expect.stringContaining("where no batch begins"),
    });
    expect(tornTail).toMatchObject({
      file: "00000000000000000192.log",
      message: expect.stringContaining("is incomplete"),
    });
    const dumped = await run(["log", "dump", corrupt, "--count", "2", "--format", "json"]);
    expect(dumped.code).toBe(1);
    expect(jsonLines(dumped.out)).toMatchObject([
      { baseOffset: 0, problem: null },
      { position: 73, problem: expect.stringContaining("checksum") },
    ]);
  });

  test("segments left behind by an interrupted compaction are skipped", async () => {
    const merged = join(directory, "merged-0");
    mkdirSync(merged);
    const names = ["00000000000000000000.log", "00000000000000000047.log"];
    const contents = names.map((name) => readFileSync(join(kafkaDirectory, name)));
    writeFileSync(join(merged, names[0]!), Buffer.concat(contents));
    writeFileSync(join(merged, names[1]!), contents[1]!);
    expect((await run(["log", "verify", merged])).code).toBe(1);
    writeFileSync(join(merged, "cleaner-checkpoint"), JSON.stringify({ merge: { base: 0, end: 92 } }));
    expect((await run(["log", "verify", merged])).code).toBe(0);
    expect((await run(["log", "dump", merged])).out).not.toContain(names[1]);
  });

  test("a running broker's partition passes verification", async () => {
    await run(["topic", "create", "own"]);
    await run(["produce", "own", "--compression", "zstd"], { input: "a line\n".repeat(1000) });
    const { topicId } = json((await run(["topic", "desc", "own", "--format", "json"])).out) as { topicId: string };
    const { code, out } = await run(["log", "verify", join(server.directory, `${topicId}-0`), "--format", "json"]);
    expect(code).toBe(0);
    expect(json(out)).toMatchObject({ segments: [{ records: 1000, firstOffset: 0, lastOffset: 999 }], problems: [] });
  });

  test.each([
    [[directory], "no segment files found"],
    [[join(directory, "nothing")], "no such file or directory"],
  ])("verify %j ends with the code of what is not there", async (paths, message) => {
    expect(await run(["log", "verify", ...paths])).toMatchObject({ code: 3, err: expect.stringContaining(message) });
  });
});
