// The encodings in which a node reads a file that a setting names.

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readSettingFile } from "../src/node/setting-file.ts";

async function read(content: Buffer, isExact = false): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "varve-setting-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, "file"), content);
  return readSettingFile("ssl.ca.location", join(directory, "file"), isExact);
}

test.each([
  ["UTF-8", Buffer.from("sécret")],
  ["UTF-8 with a byte order mark", Buffer.from("\ufeffsécret")],
  ["UTF-16LE", Buffer.from("\ufeffsécret", "utf16le")],
  ["UTF-16BE", Buffer.from("\ufeffsécret", "utf16le").swap16()],
])("reads %s", async (_, content) => {
  expect(await read(content, true)).toBe("sécret");
});

test("a password in Latin-1 is rejected, and the error names the encoding", async () => {
  await expect(read(Buffer.from("sécret", "latin1"), true)).rejects.toThrow(/not valid for encoding utf-8/);
});

test("a Latin-1 name before a PEM block leaves the block intact", async () => {
  const text = await read(Buffer.from("friendlyName: Zürich\n-----BEGIN CERTIFICATE-----\n", "latin1"));
  expect(text).toContain("\n-----BEGIN CERTIFICATE-----\n");
});
