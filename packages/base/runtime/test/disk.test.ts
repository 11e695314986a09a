// Behaviour of the Node disk port that needs a real file system: modes and system errors.

import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { syncWriteBytesMax } from "@varve/runtime";
import { nodeDisk } from "@varve/runtime/node";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { syncError } from "../src/node/disk-error.ts";

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "varve-disk-"));
});
afterEach(() => rmSync(root, { recursive: true }));

describe("a file", () => {
  test("rejects an oversized synchronous write", async () => {
    const file = await nodeDisk(root).open("a.log", "create");
    file.writeSync(new Uint8Array(syncWriteBytesMax), 0);
    expect(() => file.writeSync(new Uint8Array(syncWriteBytesMax + 1), 0)).toThrow("at most 1048576");
    expect(file.size).toBe(syncWriteBytesMax);
    await file.close();
  });

  test("is private to its owner, as is a directory", async () => {
    const disk = nodeDisk(join(root, "deep", "data"));
    await disk.makeDirectory("f");
    await (await disk.open("f/a", "create")).close();
    expect(statSync(join(root, "deep/data")).mode & 0o777).toBe(0o700);
    expect(statSync(join(root, "deep/data/f")).mode & 0o777).toBe(0o700);
    expect(statSync(join(root, "deep/data/f/a")).mode & 0o777).toBe(0o600);
  });
});

describe("the data directory", () => {
  test("is created recursively and can be reopened", () => {
    nodeDisk(join(root, "a/b/c"));
    nodeDisk(join(root, "a/b/c"));
    expect(statSync(join(root, "a/b/c")).mode & 0o777).toBe(0o700);
  });

  test("cannot be created over or under a file", () => {
    writeFileSync(join(root, "taken"), "");
    for (const path of ["taken", "taken/below"])
      expect(() => nodeDisk(join(root, path))).toThrow("cannot make the data directory");
  });

  test.skipIf(process.platform !== "linux")("cannot be made in a directory that takes none: the attempt ends", () => {
    expect(() => nodeDisk("/proc/varve/data")).toThrow("/proc does not allow new directories");
  });
});

describe("paths", () => {
  test.each(["../a", "a/../../b", "/etc/passwd", "a//b", "a/.", "", "a\0b", ".lock"])(
    "%j is rejected before any system call",
    async (path) => {
      const disk = nodeDisk(join(root, "data"));
      await expect(disk.open(path, "create")).rejects.toMatchObject({ name: "InvariantError" });
      await expect(disk.unlink(path)).rejects.toMatchObject({ name: "InvariantError" });
      expect(readdirSync(root)).toEqual(["data"]);
    },
  );
});

describe("errors", () => {
  test("map to DiskError kinds and name the path", async () => {
    const disk = nodeDisk(root);
    await disk.makeDirectory("f");
    await (await disk.open("f/a", "create")).close();
    await expect(disk.open("none", "read")).rejects.toMatchObject({
      name: "DiskError",
      kind: "not-found",
      path: "none",
    });
    await expect(disk.open("f/a", "create")).rejects.toMatchObject({ kind: "exists" });
    await expect(disk.open("f/a/b", "write")).rejects.toMatchObject({ kind: "not-found" });
    await expect(disk.removeDirectory("f")).rejects.toMatchObject({ kind: "not-empty" });
    await expect(disk.list("none")).rejects.toMatchObject({ kind: "not-found" });
    await expect(disk.makeDirectory("f")).rejects.toMatchObject({ kind: "exists" });
    await expect(disk.unlink("none")).rejects.toMatchObject({ kind: "not-found" });
  });

  test("a write that the file's mode forbids is an io error, and changes nothing", async () => {
    writeFileSync(join(root, "a"), "abc");
    const file = await nodeDisk(root).open("a", "read");
    expect(() => file.writeSync(new Uint8Array([1]), 0)).toThrow(expect.objectContaining({ kind: "io", path: "a" }));
    expect(file.size).toBe(3);
    await file.close();
  });

  test("descriptor exhaustion is too-many-files", () => {
    const program = `
      import { nodeDisk } from "@varve/runtime/node";
      const disk = nodeDisk(process.argv[1]);
      let error;
      for (let at = 0; error === undefined && at < 200; at++) await disk.open("f" + at, "create").catch((thrown) => (error = thrown));
      process.stdout.write(error.kind);
    `;
    const command = `ulimit -n 64 && exec "$0" --input-type=module -e "$1" "$2"`;
    const { stdout } = spawnSync("bash", ["-c", command, process.execPath, program, root], {
      cwd: import.meta.dirname,
      encoding: "utf8",
    });
    expect(stdout).toBe("too-many-files");
  });

  test.runIf(process.platform === "linux")(
    "a full device is no-space, from a synchronous and an asynchronous write",
    async () => {
      // /dev/full fails every write with ENOSPC.
      const file = await nodeDisk("/dev").open("full", "write");
      expect(() => file.writeSync(new Uint8Array([1]), 0)).toThrow(expect.objectContaining({ kind: "no-space" }));
      await expect(file.write(new Uint8Array([1]), 0)).rejects.toMatchObject({ kind: "no-space" });
      await file.close();
    },
  );

  test("a failed fsync is an io error that flags ENOSPC", () => {
    const codes = ["ENOSPC", "EDQUOT", "EIO"].map((code) => syncError(Object.assign(new Error(code), { code }), "a"));
    expect(codes.map(({ kind, wantsRoom }) => [kind, wantsRoom])).toEqual([
      ["io", true],
      ["io", true],
      ["io", false],
    ]);
  });
});
