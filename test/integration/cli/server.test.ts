// `varve server` as a process: configuration errors, exit codes and probes.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { json } from "../../support/processes/command.ts";
import { bareEnvironment, varve } from "../../support/processes/server-process.ts";
import { sendSignal, shutdownChannel } from "../../support/processes/signals.ts";
import { stage } from "../../support/processes/stage.ts";

const { directory, server, run } = stage();

describe("server", () => {
  const flags = ["--http-listener", "", "--listener", "127.0.0.1:0"];

  test("reports all problems in file, environment and flags together, and exits with 78", async () => {
    const file = join(directory, "settings.yaml");
    writeFileSync(file, "node.id: many\nno.such.setting: 1\n");
    const environment = { VARVE_NO_SUCH: "1", VARVE_OPEN_FILES: "3" };
    const { code, out, err } = await run(["server", "--config", file, "--listener", "0.0.0.0:7070"], { environment });
    expect(code).toBe(78);
    expect(out).toBe("");
    for (const problem of [
      "node.id must be a whole number",
      '"no.such.setting" is not a setting',
      "VARVE_NO_SUCH names no setting",
      "open.files must be between",
      "not loopback",
    ]) {
      expect(err).toContain(problem);
    }
  });

  test("exits with 73 for a locked or unusable directory, and 69 for an address in use", async () => {
    const used = await run(["server", ...flags, "--data-dir", server.directory]);
    expect(used).toMatchObject({
      code: 73,
      out: "",
      err: expect.stringContaining("another process uses this data directory"),
    });
    const impossible = await run(["server", ...flags, "--data-dir", join(import.meta.filename, "data")]);
    expect(impossible).toMatchObject({
      code: 73,
      out: "",
      err: expect.stringContaining("cannot make the data directory"),
    });
    const taken = await run([
      "server",
      "--http-listener",
      "",
      "--listener",
      server.address,
      "--data-dir",
      join(directory, "taken"),
    ]);
    expect(taken).toMatchObject({ code: 69, out: "", err: expect.stringContaining("address already in use") });
  });

  test("prints a protocol gateway's address, and exits with 69 if that is in use", async () => {
    const args = ["server", ...flags, "--data-dir", join(directory, "redis"), "--redis-listener"];
    const taken = await run([...args, server.address]);
    expect(taken).toMatchObject({ code: 69, err: expect.stringContaining(`cannot listen on ${server.address}`) });
    const free = await run([...args, "127.0.0.1:0"], {
      interrupt: (written) => (written.includes("\n") ? "SIGTERM" : undefined),
    });
    expect(free).toMatchObject({ code: 0, out: expect.stringMatching(/Redis Pub\/Sub on 127\.0\.0\.1:[1-9]/) });
  });

  test("data.path=native exits with 78 without node:ffi, and auto says that it falls back", async () => {
    const withoutFfi = process.allowedNodeEnvironmentFlags.has("--experimental-ffi") ? "--no-experimental-ffi" : "";
    const environment = { NODE_OPTIONS: withoutFfi, VARVE_DATA_DIR: join(directory, "path") };
    const forced = await run(["server", ...flags], { environment: { ...environment, VARVE_DATA_PATH: "native" } });
    expect(forced).toMatchObject({ code: 78, err: expect.stringContaining("data.path is native, but") });
    const chosen = await run(["server", ...flags], {
      environment,
      interrupt: (written) => (written.includes("\n") ? "SIGTERM" : undefined),
    });
    expect(chosen).toMatchObject({ code: 0, err: expect.stringContaining("using the portable data path") });
  });

  test.skipIf(process.platform === "win32")(
    "ends with 74 when the disk fails a write or a read before anything is served",
    async () => {
      // A file size limit of zero makes every write fail.
      const child = spawn(
        "sh",
        [
          "-c",
          `trap "" XFSZ; ulimit -f 0; exec "$@"`,
          "sh",
          process.execPath,
          varve,
          "server",
          ...flags,
          "--data-dir",
          join(directory, "small"),
        ],
        { stdio: ["ignore", "ignore", "pipe"], env: bareEnvironment() },
      );
      let stderrText = "";
      child.stderr.on("data", (piece: Buffer) => {
        stderrText += piece.toString();
      });
      expect(await once(child, "close")).toEqual([74, null]);
      expect(stderrText).toMatch(/EFBIG.*\n.*\(exit code 74\)/);
      mkdirSync(join(directory, "unreadable", "meta.properties"), { recursive: true });
      const unreadable = await run(["server", ...flags, "--data-dir", join(directory, "unreadable")]);
      expect(unreadable).toMatchObject({ code: 74, err: expect.stringContaining("EISDIR") });
    },
  );

  test("ignores the variables of other commands, says where it listens, and drains on SIGTERM", async () => {
    const environment = { VARVE_FORMAT: "json", VARVE_PRODUCE_ACKS: "all", VARVE_DATA_DIR: join(directory, "own") };
    const { code, out } = await run(["server", ...flags], {
      environment,
      interrupt: (written) => (written.includes("\n") ? "SIGTERM" : undefined),
    });
    expect(code).toBe(0);
    expect(json(out)).toMatchObject({
      address: expect.stringMatching(/^127\.0\.0\.1:\d+$/),
      clusterId: expect.any(String),
      nodeId: 1,
    });
  });

  test("serves probes and only the documented metrics", async () => {
    const child = spawn(
      process.execPath,
      [varve, "server", "--listener", "127.0.0.1:0", "--http-listener", "127.0.0.1:0", "--format", "json"],
      {
        stdio: ["ignore", "pipe", "ignore", ...shutdownChannel],
        env: { ...bareEnvironment(), VARVE_DATA_DIR: join(directory, "observed") },
      },
    );
    const [line] = (await once(child.stdout!, "data")) as [Buffer];
    const { httpAddress } = json(line.toString()) as { httpAddress: string };
    const get = async (path: string) => {
      const response = await fetch(`http://${httpAddress}${path}`);
      return { status: response.status, text: await response.text() };
    };
    expect(await get("/livez")).toEqual({ status: 200, text: "live\n" });
    expect(await get("/healthz")).toEqual({ status: 200, text: "ready\n" });
    expect(await get("/readyz?verbose")).toEqual({
      status: 200,
      text: "ok  listener\nok  disk space\nok  disk\nok  logs\nok  event loop\n",
    });
    const page = readFileSync(join(import.meta.dirname, "../../../docs/reference/metrics.md"), "utf8");
    const documented = [...page.matchAll(/^\| `(varve_\w+)` \| (.+) \|$/gm)].map(([, name, help]) => `${name} ${help}`);
    const scraped = [...(await get("/metrics")).text.matchAll(/^# HELP (varve_\w+ .+)$/gm)].map(
      ([, metric]) => metric!,
    );
    expect(documented).toEqual(expect.arrayContaining(scraped));
    expect(scraped).toContain("varve_partitions Partitions on this broker.");
    sendSignal(child, "SIGTERM");
    expect(await once(child, "close")).toEqual([0, null]);
  });
});
