// The `varve cert` commands.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { chmodSync, mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { parseHosts } from "../src/commands/certificates/hosts.ts";
import { directory, varve } from "./in-process.ts";

let dir = "";
const cert = (...words: string[]) => varve("cert", ...words, "--dir", dir);
const read = (name: string) => readFileSync(join(dir, name), "utf8");
const modeOf = (name: string) => statSync(join(dir, name)).mode & 0o777;

beforeEach(async () => {
  dir = join(mkdtempSync(join(directory, "certs-")), "certs");
  expect(await cert("init", "--days", "100")).toMatchObject({
    code: 0,
    out: expect.stringContaining("varve cert node 1"),
  });
});

test("a node's certificate names its id and hosts, is backdated, and has a private key file", async () => {
  const { code, out } = await cert(
    "node",
    "2",
    "--host",
    "Varve-2.example.com,10.0.0.2",
    "--cluster-id",
    "abc",
    "--days",
    "50",
  );
  expect({ code, out }).toEqual({ code: 0, out: expect.stringContaining(`tls.key.file: ${join(dir, "node-2.key")}`) });
  const certificate = new X509Certificate(read("node-2.crt"));
  expect(certificate.subjectAltName).toBe("DNS:varve-2.example.com, IP Address:10.0.0.2, URI:urn:varve:node:2:abc");
  expect(Date.parse(certificate.validFrom)).toBeLessThan(Date.now() - 120_000);
  expect([".", "ca.key", "node-2.key"].map(modeOf)).toEqual([0o700, 0o600, 0o600]);
});

test("nothing is replaced without --force", async () => {
  await cert("node", "1", "--host", "localhost");
  await cert("client", "alice");
  const before = readdirSync(dir).map(read);
  for (const words of [["init"], ["node", "1", "--host", "other"], ["client", "alice"]])
    expect(await cert(...words)).toMatchObject({ code: 1, err: expect.stringContaining("--force") });
  expect(readdirSync(dir).map(read)).toEqual(before);
});

test("a renewal keeps the names and the key's readers, and leaves only the new pair", async () => {
  await cert("node", "1", "--host", "localhost", "--host", "::1", "--cluster-id", "abc");
  const old = new X509Certificate(read("node-1.crt"));
  chmodSync(join(dir, "node-1.key"), 0o644);
  expect((await cert("node", "1", "--force")).code).toBe(0);
  const renewed = new X509Certificate(read("node-1.crt"));
  expect(renewed.serialNumber).not.toBe(old.serialNumber);
  expect(renewed.subjectAltName).toBe(old.subjectAltName);
  expect(renewed.checkPrivateKey(createPrivateKey(read("node-1.key")))).toBe(true);
  expect(modeOf("node-1.key")).toBe(0o640);
  expect(readdirSync(dir).sort()).toEqual(["ca.crt", "ca.key", "node-1.crt", "node-1.key"]);
});

test("a certificate that would outlive its CA is shortened, with a warning", async () => {
  expect(await cert("client", "alice")).toMatchObject({ code: 0, err: expect.stringContaining("expires with its CA") });
  expect(new X509Certificate(read("client-alice.crt")).validTo).toBe(new X509Certificate(read("ca.crt")).validTo);
});

test.each(["../../etc/x", "a\\b:c", "a,O=b", "é".repeat(120)])(
  "the files of user %s stay in the directory",
  async (user) => {
    const { certFile } = JSON.parse((await cert("client", user, "--format", "json")).out);
    expect(dirname(certFile)).toBe(dir);
    expect(JSON.parse((await cert("status", certFile, "--format", "json")).out)).toMatchObject([
      { kind: "client", subject: user },
    ]);
  },
);

test("status exits with 7 for a certificate that expires soon, and shows one from another CA", async () => {
  await cert("node", "3", "--host", "localhost", "--days", "10");
  const { code, out } = await cert("status", "--format", "json");
  expect(code).toBe(7);
  expect(JSON.parse(out)).toMatchObject([
    { kind: "ca", status: "ok" },
    { kind: "node", nodeId: 3, hosts: ["localhost"], signedByCa: true, daysLeft: 9, status: "expiring" },
  ]);
  await cert("init", "--force");
  expect(await cert("status", "--within", "5d")).toMatchObject({
    code: 0,
    out: expect.stringMatching(/node-3\.crt .* no +ok/),
  });
});

test("a missing or mismatched CA and a file that is no certificate are named", async () => {
  expect(await varve("cert", "client", "a", "--dir", join(dir, "none"))).toMatchObject({
    code: 3,
    err: expect.stringContaining("cert init"),
  });
  expect(await cert("status", join(dir, "ca.key"))).toMatchObject({
    code: 2,
    err: expect.stringContaining("holds no certificate"),
  });
  await cert("client", "alice");
  writeFileSync(join(dir, "ca.key"), read("client-alice.key"));
  expect(await cert("client", "bob")).toMatchObject({ code: 1, err: expect.stringContaining("does not belong") });
});

test("host names are normalized", () => {
  const hosts = parseHosts(["Example.COM., example.com", "[::1]", "*.svc.local", "bücher.example", "varve_1"]);
  expect(hosts).toEqual(["example.com", "::1", "*.svc.local", "xn--bcher-kva.example", "varve_1"]);
});

test.each([
  "",
  "a b",
  "host:7070",
  "https://host",
  "0.0.0.0",
  "10.0.0.256",
  "-a.com",
  "*",
  "*.com",
  "a..b",
  "fe80::1%eth0",
])("the host %j is rejected", (host) => expect(() => parseHosts([host])).toThrow("--host"));
