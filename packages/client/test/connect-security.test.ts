// The `tls` and `auth` options of `connect`, and brokers that fail the TLS handshake.

import type { MessageNetwork } from "@varve/runtime";
import { expect, test } from "vitest";
import { UnknownOptions } from "../src/facade/unknown-options.ts";
import { type ClusterError, type ConnectOptions, connect, TlsError } from "../src/index.ts";
import { withBroker } from "./broker-fixture.ts";
import { rejection } from "./driving.ts";

const cert = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
const key = "-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n";

test.each<[object, string]>([
  [{ tls: "yes" }, "tls must be true, false or an object"],
  [{ tls: { ca: "certs/ca.crt" } }, "tls.ca is not PEM text; pass the file's contents, not its path"],
  [{ tls: { ca: [cert, "certs/ca.crt"] } }, "tls.ca[1] is not PEM text"],
  [{ tls: { ca: [undefined] } }, "tls.ca[0] must be PEM text"],
  [{ tls: { ca: [] } }, "tls.ca is an empty array"],
  [{ tls: { key } }, "tls.key needs tls.cert"],
  [{ tls: { cert: new TextEncoder().encode(cert) } }, "tls.cert needs tls.key"],
  [{ tls: { cert: key, key: cert } }, "tls.cert holds no certificate"],
  [{ tls: { cert, key: key.replaceAll("PRIVATE", "ENCRYPTED PRIVATE") } }, "tls.key is encrypted"],
  [{ tls: { serverName: "" } }, "tls.serverName must be a host name"],
  [{ auth: "alice:hunter2" }, "auth must be { username, password } or { token }"],
  [{ auth: { user: "alice", password: "hunter2" } }, "auth has no option user; use username"],
  [{ auth: { username: "alice" } }, "auth.password must be"],
  [
    { auth: { username: "alice", password: "hunter2", mechanism: "scram-sha-256" } },
    "one of SCRAM-SHA-256, SCRAM-SHA-512, PLAIN",
  ],
  [{ auth: { username: "alice", password: "hunter2", mechanism: "PLAIN" } }, "PLAIN mechanism needs the tls option"],
  [{ auth: { token: "hunter2" }, tls: false }, "auth.token needs the tls option"],
  [{ auth: { token: "Bearer hunter2" }, tls: true }, "auth.token must be a JWT"],
  [{ auth: { token: "hunter2", username: "alice" }, tls: true }, "either username and password, or token"],
])("%j is rejected without quoting a secret", (options, expected) =>
  withBroker(async ({ client, run }) => {
    const error = (await run(
      rejection(connect("broker:7070", { ...(options as ConnectOptions), ports: client.ports })),
    )) as ClusterError;
    expect(error).toMatchObject({ code: "INVALID_CONFIG", message: expect.stringContaining(expected) });
    expect(error.message).not.toContain("hunter2");
  }),
);

test("the options of kafkajs point to ours", () => {
  const warnings: string[] = [];
  new UnknownOptions((warning) => warnings.push(warning)).check("connect", {
    ssl: true,
    sasl: {},
    tls: true,
    auth: {},
  });
  expect(warnings).toEqual([
    expect.stringMatching(/"ssl".*use tls: true/),
    expect.stringMatching(/"sasl".*use auth: \{ username/),
  ]);
});

test("a broker with a bad certificate fails only the calls that no other broker can serve", () =>
  withBroker(async ({ client, run, world }) => {
    const { clock, network: plain } = client.ports;
    const failure = { status: "UNAUTHENTICATED", message: "the certificate has expired", isTlsFailure: true } as const;
    const network: MessageNetwork = {
      ...plain,
      connect: (address, options) => {
        if (!address.startsWith("bad")) return plain.connect(address, { ...options, tls: undefined });
        return {
          address,
          close: async () => {},
          open(_, events) {
            clock.defer(() => events.closed(failure));
            return { write: () => true, pause() {}, resume() {}, end() {}, cancel() {} };
          },
        };
      },
    };
    const options = { tls: true, ports: { ...client.ports, network } };
    const varve = await run(connect("bad1,bad2,bad3,broker", options));
    await run(varve.close());
    const startMs = world.nowMs;
    const error = await run(rejection(connect("bad1,broker:1", options)));
    expect(error).toBeInstanceOf(TlsError);
    expect(error).toMatchObject({
      message: "bad1:7070: the certificate has expired",
      help: expect.stringContaining("TLS"),
    });
    expect(world.nowMs - startMs).toBeLessThan(1_000);
  }));
