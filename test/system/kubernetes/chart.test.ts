// The Helm chart against a real API server: what it accepts, and what an upgrade may change. No pod runs.

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { loadServerConfig } from "@varve/server";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ControlPlane, chartDirectory, until } from "../../peers/kubernetes/control-plane.ts";
import type { Pod } from "../../peers/kubernetes/pod.ts";
import { Subprocess } from "../../peers/subprocess.ts";
import { defineOperatorKinds } from "./operators.ts";

let plane: ControlPlane;
beforeAll(async () => {
  plane = await ControlPlane.start();
  await defineOperatorKinds(plane);
});
afterAll(() => plane?.[Symbol.asyncDispose]());

const open = { insecure: true };
const secure = { tls: { secretName: "tls" }, superUser: { secretName: "admin" } };

function helm(command: string, namespace: string, values: object, release = "varve", chart = chartDirectory) {
  const input = JSON.stringify({ image: { repository: "registry.test:5000/varve" }, ...values });
  // Helm would wait for a hook's pod to finish.
  const hooks = command === "template" ? [] : ["--no-hooks"];
  return plane.run("helm", [command, release, chart, "--namespace", namespace, "--values", "-", ...hooks], input);
}

/** Pods exist only if they pass the namespace's Pod Security level. */
function podsOf(namespace: string, count: number): Promise<readonly Pod[]> {
  return until(
    () => `${count} pods in ${namespace}`,
    async () => {
      const pods = await plane.list<Pod>(`/api/v1/namespaces/${namespace}/pods`);
      return pods.length === count && pods;
    },
  );
}

/** Runs the pod's init script as if on a machine in zone a, and loads the result as the server would. */
async function configOf(pod: Pod, ip = "10.1.0.5") {
  const plan = JSON.parse(pod.spec.initContainers[0]!.env.find(({ name }) => name === "PLAN")!.value!);
  const file = join(plane.directory, "settings.json");
  writeFileSync(join(plane.directory, "tls.crt"), "");
  const PLAN = JSON.stringify({ ...plan, file, tls: plan.tls && { ...plan.tls, directory: plane.directory } });
  const env = { PLAN, POD_NAME: pod.metadata.name, POD_IP: ip, HOST_IP: ip, NODE_NAME: "a1", ZONE: "a" };
  await new Subprocess(process.execPath, [join(chartDirectory, "files/configure.mjs")], env).output();
  const values = new Map(Object.entries(JSON.parse(readFileSync(file, "utf8"))));
  const environment = new Map(pod.spec.containers[0].env.map(({ name, value = "" }) => [name, value]));
  const loaded = loadServerConfig({ file: { name: file, values }, environment, flags: new Map() });
  if (loaded.kind === "problems") expect.fail(loaded.problems.join("\n"));
  const closingMs = pod.spec.terminationGracePeriodSeconds * 1_000 - loaded.config["shutdown.grace.ms"];
  expect(closingMs, "time to close the logs of a full broker").toBeGreaterThanOrEqual(120_000);
  return loaded.config;
}

const combinations = [
  {
    namespace: "single",
    release: `1.${"long".repeat(12)}`,
    values: {
      ...open,
      replicas: 1,
      controllers: 1,
      placement: { zoneLabel: "" },
      disruptionBudget: { enabled: false },
    },
    config: { insecure: true, "node.id": 1, roles: ["broker", "controller"] },
  },
  // Before those that get random node ports, which could be the ones that it names.
  {
    namespace: "several-brokers",
    values: {
      ...open,
      replicas: 3,
      brokers: 3,
      external: { enabled: true, type: "NodePort", nodePortBase: { grpc: 31700, kafka: 31730 } },
    },
    config: {
      brokers: "3",
      "advertised.listener": ["varve-3.varve-nodes.several-brokers.svc.cluster.local:7070", "10.1.0.5:31703"],
    },
  },
  {
    namespace: "node-ports",
    ip: "fd00::5",
    values: {
      ...open,
      replicas: 4,
      protocols: ["zeromq", "redis", "pulsar"],
      external: { enabled: true, type: "NodePort" },
      settings: { "log.retention.bytes": 10_000_000_000, "auto.create.topics.enable": true },
      podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
    },
    config: {
      roles: ["broker"],
      "redis.listener": "[::]:6379",
      "zeromq.listener": "[::]:5555",
      "mqtt.listener": "",
      "pulsar.external.listener": "[::]:6652",
      "advertised.pulsar.external.listener": "[fd00::5]:30604",
      "kafka.listener": ["[::]:9092", "[::]:9094"],
      "advertised.kafka.listener": ["varve-4.varve-nodes.node-ports.svc.cluster.local:9092", "[fd00::5]:30904"],
      "log.retention.bytes": 10_000_000_000,
    },
  },
  {
    namespace: "everything",
    release: "events",
    values: {
      replicas: 5,
      controllers: 5,
      image: { repository: "varve", digest: `sha256:${"0".repeat(64)}`, pullSecrets: ["registry"] },
      clusterId: "Jq5m0Xw2TzG7bY4cKs9dLA",
      clusterDomain: "corp.test",
      tls: { issuerRef: { name: "ca", kind: "ClusterIssuer" }, clientCertificates: true },
      superUser: { name: "root", secretName: "admin" },
      gateway: { enabled: true },
      protocols: ["mqtt", "nats"],
      settings: { "gateway.routes": ["sensors/#=telemetry"] },
      external: {
        enabled: true,
        host: "varve-{id}.example.com",
        annotations: { "external-dns.kubernetes.io/hostname": "varve-{id}.example.com" },
        loadBalancerSourceRanges: ["192.0.2.0/24"],
      },
      storage: { size: "1Ti", className: "fast" },
      placement: {
        readNode: false,
        zoneSpread: "required",
        hostSpread: "required",
        nodeSelector: { disk: "ssd" },
        tolerations: [{ key: "dedicated", operator: "Exists" }],
      },
      monitoring: {
        serviceMonitor: { enabled: true, secretName: "prometheus", labels: { release: "prometheus" } },
        alerts: { enabled: true, disabled: ["VarveQuotaExceeded"] },
        dashboard: { enabled: true },
      },
      backup: { url: "file:///backups", claimName: "backups", schedule: "0 0 29 2 *", args: ["--throttle", "50MB/s"] },
      mirror: {
        from: "kafka://kafka.test:9093",
        allowedHosts: ["*.kafka.test"],
        acls: true,
        login: { user: "mirror", secretName: "kafka-login" },
        tls: { caSecretName: "kafka-ca", certSecretName: "kafka-client" },
      },
      podLabels: { team: "data" },
      extraEnv: [{ name: "TZ", value: "UTC" }],
      serviceAccountAnnotations: { "eks.amazonaws.com/role-arn": "arn:aws:iam::111122223333:role/varve" },
      extraContainers: [{ name: "keys", image: "example.com/keys:1" }],
      extraVolumes: [{ name: "jwks", configMap: { name: "jwks" } }],
      extraVolumeMounts: [{ name: "jwks", mountPath: "/etc/jwks" }],
    },
    config: {
      insecure: false,
      "access.control": "enforce",
      "cluster.id": "Jq5m0Xw2TzG7bY4cKs9dLA",
      "advertised.listener": [
        "events-varve-5.events-varve-nodes.everything.svc.corp.test:7070",
        "varve-5.example.com:7072",
      ],
      "gateway.listener": "0.0.0.0:8080",
      "mqtt.listener": "0.0.0.0:1883",
      "nats.listener": "0.0.0.0:4222",
      "gateway.routes": ["sensors/#=telemetry"],
      "mirror.allowed.hosts": ["*.kafka.test"],
    },
  },
];

interface Service {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly selector: Record<string, string>;
    readonly ports: readonly { readonly targetPort: string }[];
  };
}

test.for(combinations)("installs with strict validation as restricted: $namespace", async (combination) => {
  const { namespace, release, values, config, ip } = combination;
  await plane.createNamespace(namespace);
  const strictly = ["apply", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "--filename", "-"];
  await plane.run("kubectl", strictly, await helm("template", namespace, values, release));
  await helm("install", namespace, values, release);
  const pods = await podsOf(namespace, values.replicas);
  expect(await configOf(pods.at(-1)!, ip)).toMatchObject(config);

  for (const { metadata, spec } of await plane.list<Service>(`/api/v1/namespaces/${namespace}/services`)) {
    const selected = pods.filter((pod) =>
      Object.entries(spec.selector).every(([key, is]) => pod.metadata.labels[key] === is),
    );
    const own = pods.filter((pod) => metadata.name === `${pod.metadata.name}-external`);
    expect(selected).toEqual(own.length > 0 ? own : pods);
    const portNames = selected[0]!.spec.containers[0].ports.map(({ name }) => name);
    expect(portNames).toEqual(expect.arrayContaining(spec.ports.map(({ targetPort }) => targetPort)));
    if (!metadata.name.endsWith("-nodes"))
      expect(spec.ports.map(({ targetPort }) => targetPort.replace(/-ext$/, ""))).toEqual(
        expect.arrayContaining(values.protocols ?? []),
      );
  }
});

test("scaling and a new chart version leave the pods alone, and the cluster's identity cannot change", async () => {
  const namespace = "upgrades";
  const values = {
    ...secure,
    external: { enabled: true, host: "varve-{id}.example.com" },
    image: { repository: "varve", tag: "1" },
  };
  const statefulSet = () =>
    plane.call<{ spec: object }>("GET", `/apis/apps/v1/namespaces/${namespace}/statefulsets/varve`);
  await plane.createNamespace(namespace);
  await helm("install", namespace, values);
  const { spec } = await statefulSet();

  const next = join(plane.directory, "next-chart");
  cpSync(chartDirectory, next, { recursive: true });
  writeFileSync(
    join(next, "Chart.yaml"),
    readFileSync(join(next, "Chart.yaml"), "utf8").replaceAll(/ersion: \d+/g, "ersion: 99"),
  );
  await helm("upgrade", namespace, { ...values, replicas: 5 }, "varve", next);
  expect((await statefulSet()).spec).toEqual({ ...spec, replicas: 5 });
  await podsOf(namespace, 5);

  const upgrade = (changes: object) => helm("upgrade", namespace, { ...values, replicas: 5, ...changes });
  await expect(upgrade({ controllers: 5 })).rejects.toThrow("controllers cannot change");
  await expect(upgrade({ clusterId: "Jq5m0Xw2TzG7bY4cKs9dLA" })).rejects.toThrow("clusterId cannot change");
  await expect(upgrade({ replicas: 3, decommissioned: [5] })).rejects.toThrow("varve cluster decommission 4");
  await upgrade({ replicas: 3, decommissioned: [4, 5] });

  // GitOps tools render without the API server.
  const apply = async (changes: object) => {
    const flags = ["--server-side", "--force-conflicts", "--dry-run=server", "--filename", "-"];
    await plane.run("kubectl", ["apply", ...flags], await helm("template", namespace, { ...values, ...changes }));
  };
  await apply({});
  await expect(apply({ replicas: 5, controllers: 5 })).rejects.toThrow("updates to statefulset spec");

  // The volumes outlive the release.
  await plane.run("helm", ["uninstall", "varve", "--namespace", namespace, "--cascade=background"]);
  await expect(helm("install", namespace, { ...values, controllers: 1 })).rejects.toThrow("were created with 3, not 1");
  await helm("install", namespace, values);
  expect((await statefulSet()).spec).toEqual(spec);
});

test.for<[object, string]>([
  [{}, "or else insecure=true"],
  [{ tls: secure.tls }, "superUser.secretName"],
  [{ ...open, image: { repository: "" } }, "no image is published"],
  [{ ...open, image: { repository: "varve:1" } }, "/image/repository"],
  [{ ...open, replicaCount: 5 }, "'replicaCount' not allowed"],
  [{ insecure: "false" }, "want boolean"],
  [{ ...open, replicas: 4, controllers: 4 }, "must be one of 1, 3, 5, 7"],
  [{ ...open, protocols: ["openwire"] }, "/protocols/0"],
  [{ ...secure, protocols: ["zeromq"] }, "ZeroMQ has no TLS"],
  [{ ...open, replicas: 1 }, "needs controllers=1"],
  [{ ...open, replicas: 4, decommissioned: [4] }, "node 4 is listed in decommissioned"],
  [{ ...open, resources: { limits: { memory: "512m" } } }, "/resources/limits/memory"],
  [{ ...open, settings: { "broker.rack": "a" } }, "sets from placement.zoneLabel"],
  [{ ...open, settings: { "num.partition": 6 } }, "num.partition, which is not a server setting"],
  [{ ...open, settings: { "log.retention.ms": "1dd" } }, "log.retention.ms must be a whole number of milliseconds"],
  [{ ...open, settings: { "min.insync.replicas": 0 } }, "min.insync.replicas must be between 1 and 32767, not 0"],
  [{ ...open, settings: { "log.cleanup.policy": ["delete", "compacted"] } }, 'not "delete,compacted"'],
  [{ ...secure, settings: { "tls.required": false } }, "need insecure=true"],
  [{ ...open, settings: { num: { partitions: 6 } } }, "settings.num is nested"],
  [{ ...open, external: { enabled: true, host: "varve.example.com" } }, "needs {id}"],
  [{ ...open, brokers: "auto", external: { enabled: true, host: "{id}.test" } }, "needs a number in brokers"],
  [{ ...open, brokers: 3, external: { enabled: true, type: "NodePort" } }, "node ports of the brokers overlap"],
  [{ ...open, mirror: { from: "kafka://k:9092" } }, "needs mirror.allowedHosts"],
  [{ ...open, mirror: { from: "kafka://user:secret@k:9092" } }, "/mirror/from"],
  [{ ...open, mirror: { from: "kafka://k:9092", allowedHosts: ["k"], login: { user: "a" } } }, "go together"],
  [{ ...open, brokers: 0 }, "brokers"],
  [{ ...secure, external: { enabled: true, type: "NodePort" } }, "a name that the certificates have"],
  [{ ...secure, monitoring: { serviceMonitor: { enabled: true } } }, "/metrics needs a login"],
])("rejects %j", async ([values, message]) => {
  await expect(helm("template", "mistakes", values)).rejects.toThrow(message);
});
