// Runs one load that is measured in its own process, and prints the `Measurement`.
// Usage: node bench/internals/client-process.ts LOAD BROKER_ADDRESS

import { once } from "node:events";
import { registerHooks } from "node:module";
import { setTimeout as delay } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { gzipSync } from "node:zlib";
import { usage, usedBetween } from "./usage.ts";

export type ClientLoadName = keyof typeof loads;

// `renewed.ts` is plain JavaScript, so the switch does not cover it. A hook replaces it before Varve loads.
if (process.env.BENCH_WITHOUT_RENEWED === "true") {
  const source = "export const renewedSet = (set) => set, renewedMap = (map) => map;";
  registerHooks({
    load: (url, context, next) =>
      url.endsWith("/model/src/renewed.ts") ? { format: "module", source, shortCircuit: true } : next(url, context),
  });
}

const [name, address] = process.argv.slice(2) as [ClientLoadName, string];

/** Each load sets up, and returns the measured part, which resolves with the amount of its work. */
const loads = {
  /** Reads the topic until it has read 2 GB. */
  async consume() {
    const varve = await (await import("@varve/client")).connect(address);
    return async () => {
      let bytes = 0;
      while (bytes < 2e9)
        for await (const batch of varve.consume("bench", { from: "earliest", until: "end" }).batches())
          bytes += batch.byteLength;
      return bytes / 1e9;
    };
  },

  /** 20,000 small records, one at a time. The work is in thousands of records. */
  async send() {
    const varve = await (await import("@varve/client")).connect(address);
    // A pause in which the application allocates promotes the producer's sets and maps.
    await varve.send("bench", { value: "record" });
    for (const target = usage().youngCollections + 3; usage().youngCollections < target; await delay(0))
      Array.from({ length: 10_000 }, () => ({}));
    return async () => {
      for (let count = 0; count < 20_000; count++) await varve.send("bench", { value: "record" });
      return 20;
    };
  },

  /** Decompresses one batch of 60 MiB, made of 60 gzip members. */
  async decompress() {
    const { nodeCompression } = await import("@varve/runtime/node");
    const packed = Buffer.concat(new Array<Buffer>(60).fill(gzipSync(Buffer.alloc(1_048_576, "a record"))));
    return async () => {
      for (const _ of nodeCompression.decompressInPieces("gzip", packed)) await delay(0);
      return 1;
    };
  },

  /** 300 TLS handshakes, with both ends in this process. */
  async handshakes() {
    const { nodeTcp } = await import("@varve/runtime/node");
    const { createAuthority, issueCertificate } = await import("@varve/security/node");
    const validity = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 3_600_000) };
    const authority = await createAuthority("Bench CA", validity);
    const pair = await issueCertificate(authority, { kind: "node", nodeId: 1, hosts: ["127.0.0.1"] }, validity);
    const material = { ...pair, ca: authority.cert };
    const tls = { material: () => material, clientCertificate: "none", allowPlaintext: false, rejected() {} } as const;
    const listener = await nodeTcp.listen("127.0.0.1:0", () => ({ data() {}, closed() {} }), tls);
    const target = { host: "127.0.0.1", port: Number(listener.address.split(":")[1]), ca: authority.cert };
    return async () => {
      for (let count = 0; count < 300; count++) await once(connectTls(target).end().resume(), "close");
      return 300;
    };
  },
};

const run = await loads[name]();
const before = usage();
const work = await run();
// Collections are reported in a later turn.
await delay(10);
process.stdout.write(`${JSON.stringify(usedBetween(before, usage(), work))}\n`);
// Open connections would keep the process alive.
process.exit(0);
