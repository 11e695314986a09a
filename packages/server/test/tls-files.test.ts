// Loading and reloading of the tls files.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defaults, serverConfigTable } from "@varve/model";
import { nodeMetrics } from "@varve/runtime/node";
import { type CertificatePair, createAuthority, issueCertificate } from "@varve/security/node";
import { expect, onTestFinished, test } from "vitest";
import { TlsFiles } from "../src/node/tls-files.ts";

const days = (from: number, to: number) => ({
  notBefore: new Date(Date.now() + from * 864e5),
  notAfter: new Date(Date.now() + to * 864e5),
});
const authority = await createAuthority("CA", days(-9, 100));
const foreign = await createAuthority("CA", days(-9, 100));
const issue = ({
  ca = authority,
  nodeId = 1,
  validity = days(-1, 30),
  clusterId = undefined as string | undefined,
} = {}) => issueCertificate(ca, { kind: "node", nodeId, hosts: ["localhost"], clusterId }, validity);
const first = await issue();

function setUp(pair: CertificatePair) {
  const directory = mkdtempSync(join(tmpdir(), "varve-tls-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const write = (files: Record<string, string | Buffer>) => {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  };
  write({ ...pair, ca: authority.cert });
  const paths = {
    "tls.cert.file": join(directory, "cert"),
    "tls.key.file": join(directory, "key"),
    "tls.ca.file": join(directory, "ca"),
  };
  const config = {
    ...defaults(serverConfigTable),
    ...paths,
    "cluster.id": "ours",
    "controller.quorum.voters": ["1@localhost:7071"],
  };
  const errors: string[] = [];
  const logger = { info() {}, error: (line: string) => errors.push(line) } as never;
  const metrics = nodeMetrics();
  return {
    write,
    errors,
    scrape: async () => (await metrics.expose()).text,
    open: () => TlsFiles.open(config, { logger, metrics }),
  };
}

const unusable: [string, () => Promise<CertificatePair>, string][] = [
  ["another node's certificate", () => issue({ nodeId: 2 }), "(it has urn:varve:node:2)"],
  ["another cluster's certificate", () => issue({ clusterId: "theirs" }), "lacks the subject alternative name"],
  [
    "a client's certificate",
    () => issueCertificate(authority, { kind: "client", user: "a" }, days(-1, 1)),
    "lacks the subject alternative name",
  ],
  ["a foreign certificate", () => issue({ ca: foreign }), "is not signed by a CA"],
  ["an expired certificate", () => issue({ validity: days(-2, -1) }), "expired on"],
  ["a certificate from the future", () => issue({ validity: days(1, 2) }), "is not valid until"],
  ["the wrong key", async () => ({ cert: first.cert, key: foreign.key }), "is not the key of"],
  ["a truncated certificate", async () => ({ cert: first.cert.slice(0, 300), key: first.key }), "truncated or corrupt"],
  ["swapped files", async () => ({ cert: first.key, key: first.cert }), "holds no PEM certificate"],
  ["an empty key file", async () => ({ cert: first.cert, key: "" }), "holds no PEM private key"],
];

test.each(unusable)("%s stops the start", async (_, pair, message) => {
  await expect(setUp(await pair()).open()).rejects.toMatchObject({
    name: "ConfigError",
    message: expect.stringContaining(message),
  });
});

test.each(unusable)("%s is reported once and leaves the old files in use", async (_, pair, message) => {
  const { open, write, errors, scrape } = setUp(first);
  const files = await open();
  write({ ...(await pair()) });
  for (let polls = 0; polls < 4; polls++) await files.poll();
  expect([files.cluster.cert, errors]).toEqual([first.cert, [expect.stringContaining(message)]]);
  expect(await scrape()).toContain("varve_tls_reload_failed 1");
  write({ ...first });
  for (let polls = 0; polls < 2; polls++) await files.poll();
  expect(await scrape()).toContain("varve_tls_reload_failed 0");
});

test("a renewal is adopted once it is complete, and moves the expiry metric", async () => {
  const { open, write, errors, scrape } = setUp(first);
  const files = await open();
  const validity = days(-1, 60);
  const renewed = await issue({ validity, clusterId: "ours" });
  write({ cert: renewed.cert });
  await files.poll();
  write({ key: renewed.key });
  await files.poll();
  expect(files.clients.cert).toBe(first.cert);
  await files.poll();
  expect([files.clients.cert, errors]).toEqual([renewed.cert, []]);
  expect(await scrape()).toContain(
    `expiry_timestamp_seconds{file="tls.cert.file"} ${Math.floor(validity.notAfter.getTime() / 1000)}`,
  );
});

test("files saved on Windows load", async () => {
  const { open, write } = setUp(first);
  const windows = (text: string) => `\ufeff${text.replaceAll("\n", "\r\n")}`;
  write({ cert: windows(first.cert), key: Buffer.from(windows(first.key), "utf16le") });
  expect((await open()).clients.key).toMatch(/^-----BEGIN PRIVATE KEY/);
});
