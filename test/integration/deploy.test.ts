// The files in deploy/ agree with the server: its settings, exit codes and metrics.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { readSettingsFile } from "@varve/cli";
import { connect } from "@varve/client";
import { protocolNames, protocols } from "@varve/model";
import { exitCodes, loadServerConfig } from "@varve/server";
import { expect, test } from "vitest";
import { bareEnvironment, varve } from "../support/processes/server-process.ts";
import { freeAddresses } from "../support/processes/versioned-node.ts";
import { dashboardQueries, unknownMetrics } from "../support/promql.ts";
import { Pki } from "../support/security/pki.ts";
import { admin, SecureCluster } from "../support/security/secure-cluster.ts";

const pathOf = (name: string) => join(import.meta.dirname, "../../deploy", name);
const unitSetting = (key: string) =>
  new RegExp(`^${key}=(.*)$`, "m").exec(readFileSync(pathOf("varve.service"), "utf8"))![1]!;

test("the sample settings are secure, and fit the systemd unit", async () => {
  const file = { name: "varve.yaml", values: await readSettingsFile(pathOf("varve.yaml")) };
  const loaded = loadServerConfig({
    file,
    environment: new Map(),
    flags: new Map([["cluster.id", "AAAAAAAAAAAAAAAAAAAAAQ"]]),
  });
  if (loaded.kind === "problems") expect.fail(loaded.problems.join("\n"));
  expect(loaded.config).toMatchObject({
    insecure: false,
    "tls.required": true,
    "access.control": "enforce",
    "data.dir": `/var/lib/${unitSetting("StateDirectory")}`,
  });
  expect(Number.parseInt(unitSetting("TimeoutStopSec"), 10) * 1000).toBeGreaterThan(loaded.config["shutdown.grace.ms"]);
});

/** With the defaults of Compose's own variables. */
function variablesOf(compose: string): (readonly [string, string])[] {
  const lines = compose.replaceAll(/\$\{\w+:-(.*?)\}/g, "$1").matchAll(/^ +(VARVE_\w+): (?:\$.*|(.*))/gm);
  return Array.from(lines, ([, key, value = ""]) => [key!, value]);
}

test.each(protocolNames)("Compose and the chart serve %s on its standard port", (name) => {
  const { defaultPort } = protocols[name];
  const compose = readFileSync(pathOf(`protocols/${name}.yaml`), "utf8");
  const [, published = defaultPort] = /_EXTERNAL_LISTENER: 0.0.0.0:(\d+)/.exec(compose) ?? [];
  const portVariables = [1, 2, 3].map((id) => `VARVE_${name.toUpperCase()}_PORT_${id}`);
  expect(Array.from(compose.matchAll(/ports: \["(.*)"\]/g), ([, port]) => port)).toEqual(
    portVariables.map((variable, at) => `127.0.0.1:\${${variable}:-${defaultPort + at}}:${published}`),
  );
  const environment = new Map([["VARVE_INSECURE", "true"], [portVariables[0]!, "20000"], ...variablesOf(compose)]);
  expect(loadServerConfig({ environment, flags: new Map() })).toMatchObject({
    config: { [`${name}.listener`]: `0.0.0.0:${defaultPort}`, "gateway.routes": [] },
  });
  expect(readFileSync(pathOf("helm/templates/_names.tpl"), "utf8")).toContain(`"${name}" ${defaultPort}`);
  const schema = JSON.parse(readFileSync(pathOf("helm/values.schema.json"), "utf8"));
  expect(schema.properties.protocols.items.enum).toContain(name);
});

test("Compose sends the host's Pulsar clients to the published ports", () => {
  const variables = variablesOf(readFileSync(pathOf("protocols/pulsar.yaml"), "utf8"));
  const advertised = variables.filter(([key]) => key === "VARVE_ADVERTISED_PULSAR_EXTERNAL_LISTENER");
  expect(advertised.map(([, address]) => address)).toEqual(["127.0.0.1:6650", "127.0.0.1:6651", "127.0.0.1:6652"]);
});

test.each([
  [{ host: "varve-{id}.example.com" }, "varve-2.example.com:6652"],
  [{ host: "", nodePortBase: { grpc: 30700, kafka: 30900, pulsar: 30600 } }, "192.0.2.1:30602"],
])("the chart's init script gives Pulsar an external listener for %j", async (external, advertised) => {
  using pki = await Pki.create();
  const file = join(pki.directory, "settings.json");
  const inner = { grpc: 7070, cluster: 7071, kafka: 9092, metrics: 9644, pulsar: 6650 };
  const ports = { ...inner, "grpc-ext": 7072, "kafka-ext": 9094, "pulsar-ext": 6652 };
  const PLAN = JSON.stringify({ file, domain: "nodes", ports, protocols: ["pulsar"], external });
  const env = { PLAN, POD_NAME: "varve-2", POD_IP: "10.1.0.5", HOST_IP: "192.0.2.1" };
  await once(execFile(process.execPath, [pathOf("helm/files/configure.mjs")], { env }), "exit");
  expect(JSON.parse(readFileSync(file, "utf8"))).toMatchObject({
    "pulsar.listener": "0.0.0.0:6650",
    "pulsar.external.listener": "0.0.0.0:6652",
    "advertised.pulsar.external.listener": advertised,
  });
});

const dockerfile = readFileSync(pathOf("Dockerfile"), "utf8");

/** The image's variables, with their paths moved into `root`. */
function imageVariables(root: string): Record<string, string> {
  const pairs = [.../^ENV (?:.*\\\n)*.*/m.exec(dockerfile)![0].matchAll(/(VARVE_\w+)=(\S+)/g)];
  return Object.fromEntries(pairs.map(([, name, value]) => [name, value!.replace(/^\/(?:.*\/)?/, `${root}/`)]));
}

/** Starts a node as the image does, runs the image's health check, and stops the node. */
async function runAsImage(
  root: string,
  configFile: string,
): Promise<{ readonly isHealthy: boolean; readonly log: string }> {
  const env = { ...bareEnvironment(), ...imageVariables(root) };
  const node = spawn(process.execPath, [varve, "server", "-c", configFile], { env, stdio: ["ignore", "pipe", "pipe"] });
  const log = text(node.stderr);
  try {
    await Promise.race([once(node.stdout, "data"), log.then((printed) => Promise.reject(new Error(printed)))]);
    const [, ...probe] = JSON.parse(/^ +CMD (\[.*)/m.exec(dockerfile)![1]!) as string[];
    const [exitCode] = await once(execFile(process.execPath, probe, { env }), "exit");
    node.kill();
    return { isHealthy: exitCode === 0, log: await log };
  } finally {
    node.kill();
  }
}

const loopback = "listener: 127.0.0.1:0\nhttp.listener: 127.0.0.1:0\n";

test("a config file overrides the image's defaults, and the health check follows its port and TLS", async () => {
  using pki = await Pki.create();
  const { certFile, keyFile } = await pki.node(1);
  const root = pki.directory;
  const file = pki.write(
    "varve.yaml",
    `${loopback}data.dir: ${root}/mounted\ntls.cert.file: ${certFile}\ntls.key.file: ${keyFile}\n`,
  );
  expect(await runAsImage(root, file)).toMatchObject({ isHealthy: true });
  expect(["mounted", "data"].map((name) => existsSync(join(root, name)))).toEqual([true, false]);
});

test("a node that has data in the image's directory keeps it, and names the conflict", async () => {
  using pki = await Pki.create();
  const root = pki.directory;
  await runAsImage(root, pki.write("varve.yaml", loopback));
  const ended = await runAsImage(root, pki.write("varve.yaml", `${loopback}data.dir: ${root}/mounted\n`));
  expect(ended).toMatchObject({
    isHealthy: true,
    log: expect.stringContaining(`${root}/data already holds a node's data`),
  });
  expect(existsSync(join(root, "mounted"))).toBe(false);
});

test("a variable that overrides the config file is named", () => {
  const file = { name: "varve.yaml", values: new Map(Object.entries({ "data.dir": "/a", "node.id": 2 })) };
  const environment = new Map(
    Object.entries({ VARVE_DEFAULT_DATA_DIR: "/data", VARVE_DATA_DIR: "/b", VARVE_NODE_ID: "2" }),
  );
  expect(loadServerConfig({ file, environment, flags: new Map() })).toMatchObject({
    config: { "data.dir": "/b" },
    warnings: ["environment variable VARVE_DATA_DIR overrides data.dir in varve.yaml"],
  });
});

test("the systemd unit restarts a node only after exits that need no operator", () => {
  const prevented = unitSetting("RestartPreventExitStatus").split(" ").map(Number);
  const restarted = Object.entries(exitCodes).filter(([, { code }]) => !prevented.includes(code));
  expect(restarted.map(([reason]) => reason)).toEqual(["ok", "failed", "diskFailed", "diskFull", "interrupted"]);
});

test("a secure node exports every metric that the alert rules and the dashboard name", async () => {
  // Only a node with a gateway has the subject bus and its metrics.
  const [listener] = await freeAddresses(1);
  // Those of tiered storage need a store, which a node without a tiered topic never opens.
  const settings = { "nats.listener": listener!, "remote.storage.url": pathToFileURL(pathOf("unused-store")).href };
  await using cluster = await SecureCluster.start({ settings });
  // A node loads the code of mirrors, with their metrics, for the first request to create one.
  await using client = await connect(cluster.bootstrap, { tls: { ca: cluster.pki.authority.cert }, auth: admin });
  const mirror = { name: "legacy", from: `kafka://${listener}` };
  await expect(client.admin.mirrors.create(mirror)).rejects.toThrow("mirror.allowed.hosts");
  const options = { ca: cluster.pki.authority.cert, auth: `${admin.username}:${admin.password}`, agent: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`https://${cluster.nodes[0]!.httpAddress}/metrics`, options, resolve).on("error", reject);
  });
  const alerts = [...readFileSync(pathOf("alerts.yaml"), "utf8").matchAll(/^ +expr: (.+)/gm)].map(
    ([, query]) => query!,
  );
  const queries = [...alerts, ...dashboardQueries(readFileSync(pathOf("helm/files/dashboard.json"), "utf8"))];
  expect(unknownMetrics(queries, await text(response))).toEqual([]);
});
