// Connections that a secure node turns away must neither crash it nor block its probes.

import { once } from "node:events";
import { connect, type TLSSocket } from "node:tls";
import { splitAddress } from "@varve/runtime";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { httpGet } from "../../support/security/clients.ts";
import { SecureCluster } from "../../support/security/secure-cluster.ts";

const cluster = await SecureCluster.start({ settings: { connections: "1" } });
afterAll(() => cluster[Symbol.asyncDispose]());
const [node] = cluster.nodes;
const trust = { ca: cluster.pki.authority.cert };

/** Sends `request` together with the end of the handshake. */
function send(address: string, request: string, identity = {}): TLSSocket {
  const socket = connect({ ...splitAddress(address), ...trust, ...identity }, () => socket.write(request));
  onTestFinished(() => void socket.destroy());
  return socket.on("error", () => {}).resume();
}

test("a full Kafka listener resets TLS clients that have already sent a request", async () => {
  const apiVersions = "\0\0\0\x0a\0\x12\0\0\0\0\0\x01\0\0";
  await once(send(node.kafkaAddress, apiVersions, await cluster.pki.client("alice")), "data");
  for (let at = 0; at < 30; at++)
    await new Promise((resolve) => send(node.kafkaAddress, apiVersions).on("close", resolve));
  expect(await httpGet(node.httpAddress, "/livez", trust)).toMatchObject({ status: 200 });
});

test("idle HTTP connections do not block a probe", async () => {
  for (let at = 0; at < 70; at++)
    await once(send(node.httpAddress, "GET /livez HTTP/1.1\r\nhost: node\r\n\r\n"), "data");
  expect(await httpGet(node.httpAddress, "/livez", trust)).toMatchObject({ status: 200 });
});

test("a malformed URL is rejected without a log line", async () => {
  expect(await httpGet(node.httpAddress, "//[", trust)).toMatchObject({ status: 400 });
  expect(node.log).not.toContain("an HTTP request failed");
});
