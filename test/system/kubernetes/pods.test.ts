// Runs the Helm chart's pods as local processes, while real controllers place, replace and scale them.

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { get } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { connect, type Varve } from "@varve/client";
import { splitAddress } from "@varve/runtime";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { backlogWriter } from "../../peers/kubernetes/backlog.ts";
import { ControlPlane, machineZones } from "../../peers/kubernetes/control-plane.ts";
import { Release } from "../../peers/kubernetes/release.ts";
import { dashboardQueries, unknownMetrics } from "../../support/promql.ts";
import { audience, issuer, Pki } from "../../support/security/pki.ts";
import { Load } from "../load.ts";
import { defineOperatorKinds } from "./operators.ts";

const timeout = 480_000;
const patience = { timeout: 120_000, interval: 200 };

let plane: ControlPlane;
beforeAll(async () => {
  plane = await ControlPlane.start();
});
afterAll(() => plane?.[Symbol.asyncDispose]());

const uidsOf = ({ pods }: Release) => [...pods.values()].map(({ pod }) => pod.metadata.uid);

async function smallestIsr({ admin }: Varve, topics: readonly string[]): Promise<number> {
  const described = await Promise.all(topics.map((topic) => admin.describeTopic(topic)));
  return Math.min(
    ...described.flatMap(({ partitions }) => partitions.map(({ inSyncReplicas }) => inSyncReplicas.length)),
  );
}

test("a rolling update keeps min ISR and every write, and scaling restarts no pod", { timeout }, async () => {
  await plane.createNamespace("open", 4);
  await using release = new Release(plane, "open");
  await release.apply({ insecure: true });
  const bootstrap = await release.bootstrap();
  await using varve = await connect(bootstrap, { requestTimeoutMs: patience.timeout });

  const machines = [1, 2, 3].map((id) => release.pods.get(`varve-${id}`)!.pod.spec.nodeName!);
  const racks = machines.map((machine) => machineZones[machine]);
  expect(racks.toSorted()).toEqual(["a", "b", "c"]);
  const listed = await release.pods.get("varve-1")!.exec("varve", "cluster", "nodes", "--format", "json");
  expect(JSON.parse(listed)).toMatchObject(racks.map((rack, at) => ({ nodeId: at + 1, rack })));
  expect(release.pods.get("varve-1")!.settings["broker.host"]).toBe(machines[0]);
  await vi.waitFor(async () => {
    const budget = await plane.call("GET", "/apis/policy/v1/namespaces/open/poddisruptionbudgets/varve");
    expect(budget).toMatchObject({ status: { expectedPods: 3, disruptionsAllowed: 1 } });
  }, patience);

  await varve.admin.createTopic({ name: "backlog", partitions: 3, replicationFactor: 3 });
  const load = await Load.start({ bootstrap, replicationFactor: 3 });
  const writeBacklog = backlogWriter(plane, release, "backlog", 20e6);
  const isrSizes = new Set<number>();
  const sample = async () => isrSizes.add(await smallestIsr(varve, ["backlog", "load"]));
  const stopped: string[] = [];
  let isRolling = true;
  const rolling = release.roll(async (podName) => {
    stopped.push(podName);
    await sample();
    await writeBacklog(podName);
    await load.progress(patience.timeout);
  });
  const sampling = async () => {
    for (; isRolling; await delay(20)) await sample();
  };
  await Promise.all([rolling.finally(() => (isRolling = false)), sampling()]);
  expect(stopped).toEqual(["varve-3", "varve-2", "varve-1"]);
  expect(Math.min(...isrSizes)).toBe(2);

  const before = uidsOf(release);
  await release.apply({ replicas: 4 });
  expect(uidsOf(release)).toEqual([...before, expect.any(String)]);
  const newest = release.pods.get("varve-4")!;
  const replicaHolders = async () => {
    const topics = await Promise.all(["backlog", "load"].map((topic) => varve.admin.describeTopic(topic)));
    return [...new Set(topics.flatMap(({ partitions }) => partitions.flatMap(({ replicas }) => replicas)))].sort();
  };
  await newest.exec("varve", "cluster", "balance", "--yes");
  await vi.waitFor(async () => expect(await replicaHolders()).toEqual([1, 2, 3, 4]), patience);

  const first = release.pods.get("varve-1")!;
  await first.exec("varve", "cluster", "decommission", "4");
  await release.apply({ replicas: 3, decommissioned: [4] });
  expect(uidsOf(release)).toEqual(before);
  expect(await replicaHolders()).toEqual([1, 2, 3]);
  expect(await first.exec("varve", "cluster", "health", "--wait", "--timeout", "2m")).toContain("3 brokers");

  await load.healed(patience.timeout);
  expect(await load.end()).toEqual([]);
});

test("a secured release serves its super user, is scraped, and renews certificates in place", { timeout }, async () => {
  const base = "/api/v1/namespaces/secured";
  await plane.createNamespace("secured", 3);
  await defineOperatorKinds(plane);
  using pki = await Pki.create();
  const ca = pki.authority.cert;
  // The names of docs/kubernetes.md, and the address that stands for them here.
  const hosts = ["*.varve-nodes.secured.svc.cluster.local", "varve.secured.svc.cluster.local", "127.0.0.1"];
  async function issue(): Promise<Record<string, string>> {
    const files: Record<string, string> = { "ca.crt": ca };
    for (const id of [1, 2, 3])
      ({ cert: files[`node-${id}.crt`], key: files[`node-${id}.key`] } = await pki.node(id, { hosts }));
    return files;
  }
  const login = { username: "admin", password: "correct horse battery" };
  const issued = await issue();
  await plane.call("POST", `${base}/secrets`, { metadata: { name: "tls" }, stringData: issued });
  await plane.call("POST", `${base}/secrets`, { metadata: { name: "admin" }, stringData: login });

  await using release = new Release(plane, "secured");
  await release.apply({
    tls: { secretName: "tls" },
    superUser: { secretName: "admin" },
    gateway: { enabled: true },
    settings: {
      "sasl.oauthbearer.jwks.endpoint.url": pki.jwksUrl,
      "sasl.oauthbearer.expected.issuer": issuer,
      "sasl.oauthbearer.expected.audience": [audience],
      // The metrics of tiered storage need a store, which a node without a tiered topic never opens.
      "remote.storage.url": "file:///unused-store",
    },
    monitoring: {
      serviceMonitor: { enabled: true, secretName: "admin" },
      alerts: { enabled: true },
      dashboard: { enabled: true },
    },
  });
  const first = release.pods.get("varve-1")!;
  const advertised = splitAddress(first.settings["advertised.kafka.listener"][0]).host;
  expect(new X509Certificate(issued["node-1.crt"]!).checkHost(advertised)).toBeDefined();
  await vi.waitFor(() => first.exec("varve", "user", "whoami"), patience);
  const bootstrap = await release.bootstrap();
  await using varve = await connect(bootstrap, { tls: { ca }, auth: login });
  await varve.admin.createTopic({ name: "orders", partitions: 1, replicationFactor: 3 });
  await varve.producer().send("orders", { value: "first" });
  await expect(connect(bootstrap, { tls: { ca } }).then(({ admin }) => admin.describeTopic("orders"))).rejects.toThrow(
    /log ?in/,
  );
  // A node loads the code of mirrors, with their metrics, for the first request to create one.
  const mirror = { name: "legacy", from: "kafka://127.0.0.1:1" };
  await expect(varve.admin.mirrors.create(mirror)).rejects.toThrow("mirror.allowed.hosts");

  const operator = "/apis/monitoring.coreos.com/v1/namespaces/secured";
  const [endpoint] = (await plane.call("GET", `${operator}/servicemonitors/varve`)).spec.endpoints;
  const { groups } = (await plane.call("GET", `${operator}/prometheusrules/varve`)).spec;
  const { data } = await plane.call("GET", `${base}/configmaps/varve-dashboard`);
  const scrapes = [...release.pods.values()].map(async (pod) => {
    const options = { ca, servername: endpoint.tlsConfig.serverName, auth: `admin:${login.password}`, agent: false };
    const [response] = await once(
      get(`${endpoint.scheme}://${await pod.address(endpoint.port)}/metrics`, options),
      "response",
    );
    return text(response);
  });
  const scraped = (await Promise.all(scrapes)).join("");
  const alerts: string[] = groups.flatMap(({ rules }) => rules.map(({ expr }) => expr));
  expect(unknownMetrics([...alerts, ...dashboardQueries(data["varve.json"])], scraped)).toEqual([]);
  expect(alerts.filter((query) => !query.includes(`job="${endpoint.relabelings[0].replacement}"`))).toEqual([]);
  expect(scraped).toContain('varve_topic_produced_records_total{topic="orders"} 1\n');

  const renewed = await issue();
  await plane.call("PATCH", `${base}/secrets/tls`, { stringData: renewed });
  await first.files.sync();
  await vi.waitFor(async () => {
    const socket = connectTls({ ...splitAddress(await first.address("kafka")), ca });
    await once(socket, "secureConnect");
    const { fingerprint256 } = socket.getPeerCertificate();
    socket.destroy();
    expect(fingerprint256).toBe(new X509Certificate(renewed["node-1.crt"]!).fingerprint256);
  }, patience);
});
