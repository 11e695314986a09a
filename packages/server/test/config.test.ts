// Server config precedence and validation.

import { printValue, serverConfigTable } from "@varve/model";
import { type ConfigSources, environmentName, flagName, loadServerConfig } from "@varve/server";
import { expect, test } from "vitest";

function load(sources: {
  file?: Record<string, unknown>;
  environment?: Record<string, string>;
  flags?: Record<string, string>;
}) {
  const all: ConfigSources = {
    ...(sources.file === undefined
      ? {}
      : { file: { name: "varve.yaml", values: new Map(Object.entries(sources.file)) } }),
    environment: new Map(Object.entries(sources.environment ?? {})),
    flags: new Map(Object.entries(sources.flags ?? {})),
  };
  return loadServerConfig(all);
}

function config(sources: Parameters<typeof load>[0]) {
  const loaded = load(sources);
  if (loaded.kind !== "ok") throw new Error(loaded.problems.join("\n"));
  return loaded.config;
}

function problems(sources: Parameters<typeof load>[0]): readonly string[] {
  const loaded = load(sources);
  return loaded.kind === "problems" ? loaded.problems : [];
}

test("memory.bytes without its unit is rejected", () => {
  expect(problems({ flags: { "memory.bytes": "512" } })).toEqual([expect.stringContaining("at least 64MiB")]);
});

test("without any source every setting has its default", () => {
  expect(config({})).toEqual(
    Object.fromEntries(Object.entries(serverConfigTable).map(([key, row]) => [key, row.default])),
  );
});

test("a flag wins over the environment, the environment over the file", () => {
  const file = { "node.id": 1, "open.files": 100, "tail.bytes": "1MiB" };
  const environment = { VARVE_NODE_ID: "2", VARVE_OPEN_FILES: "200" };
  const loaded = config({ file, environment, flags: { "node.id": "3" } });
  expect([loaded["node.id"], loaded["open.files"], loaded["tail.bytes"]]).toEqual([3, 200, 1_048_576]);
});

test("reports the problems of all sources at once", () => {
  const found = problems({
    file: { "node.number": 1, "open.files": "many" },
    environment: { VARVE_TAIL_BYTES: "-1", VARVE_TYPO: "1", VARVE_TEST_DOCKER: "require", PATH: "/bin" },
    flags: { listener: "nowhere" },
  });
  expect(found).toEqual([
    expect.stringContaining('varve.yaml: "node.number" is not a setting'),
    expect.stringContaining("varve.yaml: open.files must be a whole number"),
    expect.stringContaining("environment variable VARVE_TAIL_BYTES: tail.bytes must be between"),
    expect.stringContaining("VARVE_TYPO names no setting"),
    expect.stringContaining('listener must be host:port, not "nowhere"'),
  ]);
});

test("every setting is read from its variable", () => {
  for (const [key, row] of Object.entries(serverConfigTable)) {
    const loaded = load({ environment: { [environmentName(key)]: printValue(row.default) } });
    expect(loaded.kind === "ok" && [...loaded.sourceOf.keys()]).toEqual([key]);
  }
});

test.each([
  ["SERVICE_HOST", "10.96.0.7"],
  ["SERVICE_PORT", "7070"],
  ["SERVICE_PORT_CLIENTS", "7070"],
  ["PORT", "tcp://10.96.0.7:7070"],
  ["PORT_7070_TCP", "tcp://10.96.0.7:7070"],
  ["PORT_7070_TCP_PROTO", "tcp"],
  ["PORT_7070_TCP_PORT", "7070"],
  ["PORT_7070_TCP_ADDR", "10.96.0.7"],
])("ignores the Kubernetes service variable %s=%s", (name, text) => {
  expect(problems({ environment: { [`VARVE_${name}`]: text, [`VARVE_ADMIN_${name}`]: text } })).toEqual([]);
});

test("ignores the variables of deploy/compose.yaml, but reports a numeric VARVE_PORT", () => {
  expect(
    problems({
      environment: {
        VARVE_IMAGE: "varve:1",
        VARVE_KAFKA_PORT_1: "19092",
        VARVE_UP_KAFKA_PORT: "off",
        VARVE_PORT_1: "8070",
        VARVE_PORT_2: "8170",
        VARVE_PORT_3: "8270",
      },
    }),
  ).toEqual([]);
  expect(problems({ environment: { VARVE_PORT: "8070" } })).toEqual([
    expect.stringContaining("VARVE_PORT names no setting"),
  ]);
});

test("every number is taken at both ends of its range, and one past them is a problem that names the range", () => {
  let ranges = 0;
  for (const [key, row] of Object.entries(serverConfigTable)) {
    if (!("min" in row)) continue;
    ranges += 1;
    for (const value of [row.min, row.max])
      expect(config({ flags: { [key]: String(value) } })).toMatchObject({ [key]: value });
    // Up to Long.MAX_VALUE, an unbounded setting reads as unlimited.
    for (const value of [row.min - 1, row.max === Number.MAX_SAFE_INTEGER ? 2 ** 64 : row.max + 1]) {
      const range = row.type === "ratio" ? `a decimal number from ${row.min} to` : `between ${row.min} and`;
      const named = expect.stringContaining(`${key} must be ${range} ${row.max}`);
      expect(problems({ flags: { [key]: String(value) } })).toEqual([named]);
    }
  }
  expect(ranges).toBeGreaterThan(15);
});

test("advertised listeners must be addresses", () => {
  const flags = { "advertised.listener": "n1", "advertised.cluster.listener": "n1:7071\n" };
  expect(problems({ flags })).toEqual([
    'advertised.listener must be host:port, not "n1"',
    'advertised.cluster.listener must be host:port, not "n1:7071\\n"',
  ]);
});

test.each(["0.0.0.0:7070", "192.168.1.7:7070", "[::]:7070", "example.test:7070"])("%s needs --insecure", (listener) => {
  expect(problems({ flags: { listener } })).toEqual([expect.stringContaining("--insecure")]);
  expect(config({ flags: { listener, insecure: "true" } }).listener).toEqual([listener]);
});

test.each(["127.0.0.1:0", "localhost:7070", "[::1]:7070", "127.8.0.1:65535"])("%s is loopback", (listener) => {
  expect(config({ flags: { listener } }).listener).toEqual([listener]);
});

test.each(["127.0.0.1", "127.0.0.1:65536", ":7070", "127.0.0.1:7070:1", "a b:1"])("%j is no address", (listener) => {
  expect(problems({ flags: { listener } })).toHaveLength(1);
});

test("a node that is alone is broker and controller", () => {
  expect(problems({ flags: { roles: "broker" } })).toEqual([expect.stringContaining("set controller.quorum.voters")]);
});

const everywhere = { "cluster.listener": "0.0.0.0:7071", insecure: "true" };
const voters = {
  "controller.quorum.voters": "1@127.0.0.1:7071,2@127.0.0.1:7171,3@127.0.0.1:7271",
  "cluster.id": "AAAAAAAAAAAAAAAAAAAAAQ",
};

test.each([
  ["a controller among several", { ...voters, "node.id": "2" }, []],
  ["a broker beside them", { ...voters, "node.id": "4", roles: "broker" }, []],
  ["a controller that is to be added", { ...voters, "node.id": "4" }, []],
  [
    "a controller beside the only one",
    { "node.id": "4", "cluster.id": "c", "controller.quorum.voters": "1@a:1" },
    ["this controller is 4"],
  ],
  ["a broker that is named", { ...voters, "node.id": "2", roles: "broker" }, ["lacks the controller role"]],
  ["a cluster without an id", { ...voters, "cluster.id": "" }, ["cluster.id is needed"]],
  ["a node named twice", { ...voters, "controller.quorum.voters": "1@a:1,1@b:1" }, ["named twice"]],
  ["a voter without an address", { ...voters, "controller.quorum.voters": "1@a:1,2" }, ['id@host:port, not "2"']],
  ["a cluster listener that everybody reaches", { ...voters, "cluster.listener": "10.0.0.1:7071" }, ["--insecure"]],
  ["a cluster listener on all addresses", { ...voters, ...everywhere }, ["advertised.cluster.listener is needed"]],
  [
    "the same in IPv6",
    { ...voters, ...everywhere, "cluster.listener": "[::]:7071" },
    ["advertised.cluster.listener is needed"],
  ],
  ["one that says where it is reached", { ...voters, ...everywhere, "advertised.cluster.listener": "n1:7071" }, []],
  ["heartbeats that are just in time", { ...voters, "broker.heartbeat.interval.ms": "2999" }, []],
  ["heartbeats that count as missed", { ...voters, "broker.heartbeat.interval.ms": "3000" }, ["less than half"]],
  [
    "fewer addresses than listeners",
    { listener: "127.0.0.1:1,127.0.0.1:2", "advertised.listener": "a:1" },
    ["one per listener"],
  ],
  ["Kafka listeners on free ports", { listener: "127.0.0.1:0", "kafka.listener": "127.0.0.1:0,127.0.0.1:0" }, []],
  ["a non-loopback Kafka listener", { "kafka.listener": "0.0.0.0:9092" }, ["--insecure"]],
  ["Kafka's listener syntax", { "kafka.listener": "PLAINTEXT://localhost:9092" }, ["leave out PLAINTEXT://"]],
  ["Kafka on the gRPC port", { "kafka.listener": "127.0.0.1:7070" }, ["already used by listener"]],
  [
    "nine Kafka listeners",
    { "kafka.listener": [..."123456789"].map((port) => `localhost:${port}`).join() },
    ["the limit is 8"],
  ],
  [
    "an advertised Kafka address without a listener or port",
    { "advertised.kafka.listener": "a:0" },
    ["port 0", "one per listener"],
  ],
  ["a process without a role", { roles: "" }, ["must include broker, controller or both"]],
])("cluster settings: %s", (_what, flags, expected) => {
  expect(problems({ flags })).toEqual(expected.map((text) => expect.stringContaining(text)));
});

test("no two settings share a variable or a flag", () => {
  const keys = Object.keys(serverConfigTable);
  expect(new Set(keys.map(environmentName)).size).toBe(keys.length);
  expect(new Set(keys.map(flagName)).size).toBe(keys.length);
});

const tls = { "tls.cert.file": "node.crt", "tls.key.file": "node.key" };
const secure = { ...tls, "access.control": "enforce", "super.users": "User:admin" };
const jwks = "sasl.oauthbearer.jwks.endpoint.url";
const jwksCa = "sasl.oauthbearer.jwks.endpoint.ca.file";
const claims = { "sasl.oauthbearer.expected.issuer": "idp", "sasl.oauthbearer.expected.audience": "varve" };
const oidc = {
  "console.oidc.issuer": "https://idp.test/realms/staff",
  "console.oidc.client.id": "varve",
  "console.oidc.redirect.url": "https://varve.test/",
  "console.oidc.group.principals": "ops=User:admin,cn=dev=User:developer",
};
const withOidc = (key: string, value: string) => ({ ...secure, ...oidc, [`console.oidc.${key}`]: value });

test.each([
  ["a public listener with TLS and access control", { ...secure, listener: "10.0.0.1:7070" }, []],
  ["one with TLS alone", { ...tls, listener: "10.0.0.1:7070" }, ["needs access.control=enforce"]],
  [
    "one in permissive mode",
    { ...secure, "access.control": "permissive", listener: "10.0.0.1:7070" },
    ["needs access.control=enforce"],
  ],
  [
    "one that accepts plaintext",
    { ...secure, "tls.required": "false", "http.listener": "10.0.0.1:9644" },
    ["needs tls.required=true"],
  ],
  ["a certificate without a key", { "tls.cert.file": "node.crt" }, ["needs tls.key.file"]],
  ["a cluster without a CA", { ...secure, ...voters }, ["tls.ca.file is needed"]],
  ["access control without a super user", { "access.control": "enforce" }, ["needs super.users"]],
  ["a wildcard super user", { ...secure, "super.users": "User:*" }, ["reserved"]],
  ["super users without access control", { "super.users": "admin" }, ["has no effect"]],
  [
    "keys without expected claims",
    { ...secure, [jwks]: "https://idp.test/keys" },
    ["expected.issuer", "expected.audience"],
  ],
  ["keys over plain HTTP", { ...secure, ...claims, [jwks]: "http://idp.test/keys" }, ["must be an https:"]],
  [
    "a CA for keys in a file",
    { ...secure, ...claims, [jwks]: "file:///jwks.json", [jwksCa]: "ca.crt" },
    ["only to an https: URL"],
  ],
  ["a CA without keys", { ...secure, [jwksCa]: "ca.crt" }, [`needs ${jwks}`]],
  ["keys in a file", { ...secure, ...claims, [jwks]: "file:///etc/varve/jwks.json" }, []],
  ["console logins", { ...secure, ...oidc }, []],
  ["console logins without access control", oidc, ["has no effect"]],
  ["scopes without an issuer", { ...secure, "console.oidc.scopes": "email" }, ["needs console.oidc.issuer"]],
  [
    "an issuer alone",
    { ...secure, "console.oidc.issuer": "https://idp.test" },
    ["client.id", "redirect.url", "group.principals"],
  ],
  ["an issuer over plain HTTP", withOidc("issuer", "http://idp.test"), ["must be an https:"]],
  ["an endpoint over plain HTTP", withOidc("endpoint.origins", "http://idp.test"), ["must be an https:"]],
  ["a redirect URL without its slash", withOidc("redirect.url", "https://varve.test"), ["as https://varve.test/"]],
  ["malformed group rules", withOidc("group.principals", "ops=admin,dev=User:*"), ["GROUP=User:NAME", "reserved"]],
])("security settings: %s", (_, flags, expected) => {
  expect(problems({ flags })).toEqual(expected.map((text) => expect.stringContaining(text)));
});

test("a client's credentials in the environment are not taken for settings", () => {
  expect(
    problems({ environment: { VARVE_USER: "a", VARVE_PASSWORD_FILE: "b", VARVE_TLS_CA: "c", VARVE_PROFILE: "d" } }),
  ).toEqual([]);
});

test("retention in milliseconds outranks minutes, which outrank hours", () => {
  const retentionMs = (flags: Record<string, string>) => config({ flags })["log.retention.ms"];
  expect(retentionMs({ "log.retention.hours": "2" })).toBe(7_200_000);
  expect(retentionMs({ "log.retention.hours": "-1" })).toBe(-1);
  expect(retentionMs({ "log.retention.hours": "2", "log.retention.minutes": "3" })).toBe(180_000);
  expect(retentionMs({ "log.retention.hours": "2", "log.retention.ms": "7d" })).toBe(604_800_000);
});

test("a protocol listener follows the rules of the other listeners", () => {
  const flags = { "mqtt.listener": "0.0.0.0:1883", "nats.listener": "nats://x", "redis.listener": "127.0.0.1:7070" };
  expect(problems({ flags })).toEqual([
    expect.stringContaining("mqtt.listener 0.0.0.0:1883 is not loopback, so it needs tls.cert.file and access.control"),
    'nats.listener must be host:port, not "nats://x"; leave out nats://',
    "redis.listener 127.0.0.1:7070 is already used by listener: each listener needs its own port",
  ]);
  expect(problems({ flags: { "mqtt.listener": "127.0.0.1:1883", roles: "controller" } })).toContain(
    "mqtt.listener needs the broker role",
  );
});

test("a secure node serves ZeroMQ, which has no TLS, only on loopback", () => {
  const file = { "tls.cert.file": "c", "tls.key.file": "k", "access.control": "enforce", "super.users": "User:admin" };
  const exposed = { "mqtt.listener": "0.0.0.0:8883", "zeromq.listener": "0.0.0.0:5555" };
  expect(problems({ file, flags: exposed })).toEqual([expect.stringContaining("ZeroMQ has no TLS")]);
  expect(problems({ file, flags: { ...exposed, insecure: "true" } })).toEqual([]);
  expect(problems({ file, flags: { "zeromq.listener": "127.0.0.1:5555" } })).toEqual([]);
});

test("a route is a filter and a topic that clients may write", () => {
  const routes = (text: string) => problems({ flags: { "gateway.routes": text } });
  expect(routes("sensors/+/temp=telemetry,a=b/#=other,#=rest")).toEqual([]);
  expect(routes("telemetry,=t,a/#/b=t,a+=t,a=__consumer_offsets,a=b c,a=")).toEqual(
    ["FILTER=TOPIC", "FILTER=TOPIC", "wildcard", "wildcard", "internal topic", "character outside", "is empty"].map(
      (text) => expect.stringContaining(text),
    ),
  );
});

test("ZeroMQ's jobs need a valid topic of their own", () => {
  const jobs = (topic: string) =>
    problems({ flags: { "zeromq.jobs.topic": topic, "gateway.routes": "a/#=routed" } }).join();
  expect(jobs("zeromq")).toMatch("jobs need their own");
  expect(jobs("routed")).toMatch("jobs need their own");
  expect(jobs("__consumer_offsets")).toMatch("names an internal topic");
  expect(jobs("a b")).toMatch('zeromq.jobs.topic: "a b" names a topic that');
});

test("each further ZeroMQ port needs a name and a port of its own, and the main listener", () => {
  const queues = (list: string, listener = "127.0.0.1:5555") =>
    problems({ flags: { "zeromq.queue.listeners": list, "zeromq.listener": listener } }).join();
  expect(queues("127.0.0.1:5558")).toMatch("needs a name");
  expect(queues("a=127.0.0.1:5555")).toMatch("already used by zeromq.listener");
  expect(queues("a=127.0.0.1:5558,a=127.0.0.1:5559")).toMatch("has the name a twice");
  expect(queues("a=0.0.0.0:5558")).toMatch("is not loopback");
  expect(queues("a=127.0.0.1:5558", "")).toMatch("needs zeromq.listener");
});
