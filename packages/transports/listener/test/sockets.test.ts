// The connection host on real sockets: half-close, errors during an upload, and both ways to start TLS.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { nodeClock, nodeEntropy, nodeMetrics, nodeTcp } from "@varve/runtime/node";
import { createAuthority, issueCertificate } from "@varve/security/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { LineProtocol } from "./line-protocol.ts";
import { createHost } from "./rig.ts";

const validity = { notBefore: new Date(Date.now() - 3_600_000), notAfter: new Date(Date.now() + 3_600_000) };
const authority = await createAuthority("Test CA", validity);
const ca = authority.cert;
const material = {
  ...(await issueCertificate(authority, { kind: "node", nodeId: 1, hosts: ["127.0.0.1"] }, validity)),
  ca,
};
const bob = await issueCertificate(authority, { kind: "client", user: "bob" }, validity);

async function serve(start?: "first" | "upgrade" | "none", allowPlaintext = false, connectionsMax = 1_000) {
  const rejections: string[] = [];
  const rejected = (_: string, cause: string) => rejections.push(cause);
  const tls = start && { material: () => material, clientCertificate: "optional", allowPlaintext, rejected };
  const logger = { info() {}, warn() {}, error() {} };
  const ports = { clock: nodeClock, entropy: nodeEntropy, tcp: nodeTcp, metrics: nodeMetrics(), logger };
  const { host, access } = createHost(ports, { tls, connectionsMax, mode: start ? "enforce" : "off" });
  onTestFinished(() => host.drain(0).then(() => access.close()));
  const protocol = new LineProtocol(nodeClock, start);
  const address = await host.listen("nats", protocol, "127.0.0.1:0");
  return { target: { host: "127.0.0.1", port: Number(address.split(":")[1]) }, protocol, rejections };
}

/** Sends, shuts down the sending side, and reads to the end. */
const exchange = (socket: Socket, input: string) => text(socket.end(input));
const greeting = async (socket: Socket) => String((await once(socket, "data"))[0]);

test("a client that has shut down its side still gets the responses", async () => {
  const { target, protocol } = await serve();
  expect(await exchange(connect(target), "LOGIN\nHOLD 20\nECHO a\n")).toBe("hello ANONYMOUS\na\n");
  await vi.waitFor(() => expect(protocol.events.at(-1)).toBe("closed"));
});

test("the error reaches a client that is still sending", async () => {
  const { target } = await serve();
  const input = `BLOB 20000000\n${"x".repeat(20_000_000)}`;
  expect(await exchange(connect(target), input)).toMatch(/^-too-large/);
});

test("small writes keep their order and bytes when the socket fills up", async () => {
  const { target, protocol } = await serve();
  const socket = connect(target).pause();
  await vi.waitFor(() => expect(protocol.connections).toHaveLength(1));
  const connection = protocol.connections[0];
  const sent: string[] = [];
  const sendLine = () => {
    sent.push(`${sent.length}\n`.padStart(4_001));
    connection.send(Buffer.from(sent.at(-1)!));
    connection.flush();
  };
  while (connection.queuedBytes === 0) sendLine();
  sendLine();
  expect((await exchange(socket, "")) === sent.join("")).toBe(true);
});

test("TLS first takes a password or a client certificate, and no plaintext", async () => {
  const { target, rejections } = await serve("first");
  expect(await exchange(connectTls({ ...target, ca }), "LOGIN alice secret\n")).toBe("hello alice over TLS\n");
  expect(await exchange(connectTls({ ...target, ca, ...bob }), "LOGIN\n")).toBe("hello bob over TLS\n");
  expect(await exchange(connect(target), "ECHO a\n").catch(() => "")).toBe("");
  expect(rejections).toEqual(["this listener requires TLS, but the client connected without it"]);
});

test("sockets that wait for their TLS handshake are bounded by the free connections", async () => {
  const { target, rejections } = await serve("first", false, 60);
  const silent = Array.from({ length: 61 }, () => connect(target).on("error", () => {}));
  await vi.waitFor(() => expect(rejections).toEqual(["more than 60 TLS handshakes are pending"]), 10_000);
  for (const socket of silent) socket.destroy();
});

test("an upgrade follows a plaintext greeting, and brings the client certificate", async () => {
  const { target, protocol } = await serve("upgrade");
  const socket = connect(target);
  expect(await greeting(socket)).toBe("tls required\n");
  expect(await exchange(connectTls({ ...target, socket, ca, ...bob }), "LOGIN\n")).toBe("hello bob over TLS\n");
  await vi.waitFor(() => expect(protocol.events).toEqual(["LOGIN", "closed"]));
});

test("a client that skips a required upgrade, or leaves during it, never reaches the handler", async () => {
  const { target, protocol, rejections } = await serve("upgrade");
  for (const input of ["LOGIN alice secret\n", "", "\x16\x03\x01"]) {
    const socket = connect(target);
    await greeting(socket);
    expect(await exchange(socket, input).catch(() => "")).toBe("");
  }
  await vi.waitFor(() => expect(protocol.events).toEqual(["closed", "closed", "closed"]));
  expect(rejections).toContain("this listener requires TLS, but the client connected without it");
});

test("a client may decline an optional upgrade", async () => {
  const socket = connect((await serve("upgrade", true)).target);
  expect(await greeting(socket)).toBe("tls optional\n");
  expect(await exchange(socket, "LOGIN alice secret\n")).toBe("hello alice\n");
});

test("a protocol without TLS stays in plaintext on a node with TLS", async () => {
  expect(await exchange(connect((await serve("none")).target), "LOGIN alice secret\n")).toBe("hello alice\n");
});
