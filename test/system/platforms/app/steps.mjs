// Runs one step of a pass on the platform under test: `steps.mjs NAME [ARGUMENT]`.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { get } from "node:http";
import { createConnection, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { connect } from "@varve/client";
import { runCommand, startServer, tryCommand, withClient, withServer } from "./processes.mjs";
import { checkSdkData, checkStorageData, readAll, useQueue, useSdk, useStorage } from "./workload.mjs";

const pem = (name) => readFileSync(`certs/${name}`, "utf8");
const adminTls = () => ({ ca: pem("ca.crt"), cert: pem("client-admin.crt"), key: pem("client-admin.key") });

/** Returns the body at `url`. `fetch` cannot connect under Wine 8. */
async function httpGet(url) {
  const [response] = await once(get(url, { agent: false }), "response");
  return text(response);
}

/** Sends a large record over TLS with a client certificate, and checks that both sides verify their peer. */
async function useTls(address) {
  await withClient(address, { tls: adminTls() }, async (varve) => {
    const value = "x".repeat(900_000);
    await varve.admin.createTopic({ name: "secrets", partitions: 1 });
    await varve.send("secrets", { key: "large", value });
    assert.ok((await readAll(varve, "secrets"))[0].value === value, "the record has changed");
  });
  await assert.rejects(connect(address, { tls: { ca: pem("other-ca.crt") } }), /not signed by a trusted CA/);
  await assert.rejects(connect(address, { tls: { ...adminTls(), serverName: "other.test" } }), /not for the host name/);
  const stranger = { ca: pem("ca.crt"), cert: pem("other-admin.crt"), key: pem("other-admin.key") };
  await assert.rejects(
    withClient(address, { tls: stranger }, (varve) => varve.admin.describeTopic("secrets")),
    /not signed by a trusted CA/,
  );
}

async function freeAddress() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return `127.0.0.1:${port}`;
}

/** Sends each request over one TLS connection, once the response to the one before has matched. */
async function converse(address, ...exchanges) {
  const [host, port] = address.split(":");
  const socket = connectTls({ host, port: Number(port), ...adminTls() });
  const chunks = socket[Symbol.asyncIterator]();
  for (const [request, expected] of exchanges) {
    socket.write(request, "latin1");
    for (let received = ""; !expected.test(received);) {
      const { done, value } = await chunks.next();
      assert.ok(!done, `the server closed the connection after: ${received}`);
      received += value;
    }
  }
  socket.destroy();
}

/** Uses the health listener, the HTTP API and its WebSocket over TLS, beside a request that never ends. */
async function useHttps(healthAddress, gatewayAddress) {
  const request = (path, ...headers) =>
    [`GET ${path} HTTP/1.1`, `Host: ${gatewayAddress}`, ...headers, "\r\n"].join("\r\n");
  const stalled = converse(gatewayAddress, ["GET /v1/topics HTTP/1.1\r\n", /^HTTP\/1.1 200/]);
  const timedOut = assert.rejects(stalled, /closed the connection|ECONNRESET/);
  await converse(healthAddress, [request("/metrics"), /^HTTP\/1.1 200/]);
  await converse(
    gatewayAddress,
    [request("/v1/topics"), /secrets/],
    [request("/v1/topics/secrets/records?from=start"), /x"/],
  );
  const upgrade = [
    "Connection: Upgrade",
    "Upgrade: websocket",
    "Sec-WebSocket-Version: 13",
    `Sec-WebSocket-Key: ${"A".repeat(22)}==`,
  ];
  const message = JSON.stringify({ type: "produce", id: 1, topic: "secrets", records: [{ value: 1 }] });
  // A text frame with a mask of zeros.
  const frame = String.fromCharCode(0x81, 0x80 + message.length, 0, 0, 0, 0) + message;
  await converse(gatewayAddress, [request("/v1/socket", ...upgrade), /^HTTP\/1.1 101/], [frame, /"ack"/]);
  await timedOut;
}

/** Sends HTTP/2's preface in pieces, then empty settings and a ping, which the server must echo. */
async function checkSplitPreface(address) {
  const [host, port] = address.split(":");
  const socket = createConnection({ host, port: Number(port), noDelay: true });
  const frames = Buffer.from("000000040000000000000008060000000000", "hex");
  for (const piece of ["PRI * HTTP/2.0", "\r\n\r\nSM\r\n\r\n", frames, "any ping"]) {
    socket.write(piece);
    await sleep(100);
  }
  let received = "";
  for await (const chunk of socket) {
    received += chunk;
    if (received.includes("any ping")) return;
  }
  assert.fail("the server closed the connection");
}

const steps = {
  async "test-clusters"() {
    const { startCluster } = await import("@varve/testing");
    for (const options of [
      { brokers: 3, clock: "virtual" },
      { brokers: 1 },
      { brokers: 1, disk: "folder", ports: true },
    ]) {
      const cluster = await startCluster(options);
      const varve = await cluster.connect();
      const scenario = async () => {
        await useQueue(varve);
        await cluster.restart(1);
        await useQueue(varve);
      };
      await (options.clock === "virtual" ? cluster.run(scenario()) : scenario());
      await cluster[Symbol.asyncDispose]();
    }
  },

  /** Fills a new data directory, and kills its server. */
  write: (directory) =>
    withServer(directory, {}, async (varve) => {
      await useSdk(varve);
      await useStorage(varve);
      const second = await tryCommand(
        "server",
        "--data-dir",
        directory,
        "--listener",
        "127.0.0.1:0",
        "--http-listener=",
      );
      assert.match(second.stderr, /another process uses this data directory/);
    }),

  /** Opens a data directory that `write` has filled, on any platform. */
  async read(directory) {
    const { code, stderr } = await withServer(
      directory,
      { signal: "SIGTERM" },
      async (varve, { address, httpAddress }) => {
        await checkSdkData(varve);
        await checkStorageData(varve);
        await useQueue(varve);
        await checkSplitPreface(address);
        assert.match(await httpGet(`http://${httpAddress}/metrics`), /varve_loop_delay_seconds/);
      },
    );
    // SIGTERM is a hard kill on Windows.
    if (process.platform !== "win32") assert.equal(code, 0, stderr);
  },

  "tls-client": useTls,

  async "tls-server"() {
    const gatewayAddress = await freeAddress();
    const server = await startServer("tls-data", {
      flags: ["--config", "secure.json", "--gateway-listener", gatewayAddress],
    });
    await Promise.race([useTls(server.address), server.unexpectedExit]);
    await Promise.race([useHttps(server.httpAddress, gatewayAddress), server.unexpectedExit]);
    server.child.kill("SIGKILL");
    await server.exited;
    const flags = ["--tls-cert-file", "certs/node-1.crt", "--tls-key-file", "certs/node-1.key"];
    await withServer("tls-data", { flags, client: { tls: { ca: pem("ca.crt") } } }, (varve) =>
      varve.admin.describeTopic("secrets"),
    );
  },

  async "secured-cluster"() {
    await runCommand("up", "--secure", "--detach", "--port", "0", "--data-dir", "secured");
    try {
      assert.match(await runCommand("topic", "create", "orders", "--profile", "local"), /3 replicas/);
    } finally {
      await runCommand("down", "--data-dir", "secured");
    }
  },

  async uncaught() {
    for (const kind of ["throw", "reject"]) {
      const server = await startServer("uncaught-data", { script: "throwing-server.cjs" });
      server.child.stdin.write(`${kind}\n`);
      const { code, stderr } = await server.exited;
      assert.match(stderr, /^\{.*a planted bug.*at .*plantedBug.*\}$/m);
      assert.equal(code, 1);
    }
  },

  async "up-down"() {
    const report = await runCommand("up", "--detach", "--port", "0", "--format", "json", "--data-dir", "cluster");
    const { bootstrap, gatewayUrl } = JSON.parse(report);
    try {
      await withClient(bootstrap, {}, useSdk);
      assert.equal(JSON.parse(await httpGet(`${gatewayUrl}/v1/topics/orders`)).name, "orders");
    } finally {
      await runCommand("down", "--data-dir", "cluster");
    }
    await assert.rejects(httpGet(gatewayUrl), { code: "ECONNREFUSED" });
  },
};

await steps[process.argv[2]](process.argv[3]);
console.log("done");
