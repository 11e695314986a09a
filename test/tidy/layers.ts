// The package layers, and the rules that check every import and package.json against them.

import { type Import, sourceOf } from "./source.ts";
import { packageOf, partOf, type Rule, sources, type Tree } from "./tree.ts";

export interface PackageRule {
  /** Its path from packages/, which decides its layer. */
  readonly directory: string;
  /** The package's purpose, quoted in violation messages. */
  readonly job: string;
  readonly mayImport: readonly string[];
}

/** The entries of packages/ in each layer, from the bottom. */
const layers: readonly (readonly string[])[] = [
  ["base"],
  ["storage"],
  ["cluster"],
  ["broker", "controller"],
  ["transports"],
  ["client", "backup", "mirror", "replay", "integrations"],
  ["gateways"],
  ["server"],
  ["tools"],
  ["cli"],
];

export function layerOf({ directory }: PackageRule): number {
  return layers.findIndex((entries) => entries.includes(directory.split("/")[0]!));
}

// biome-ignore format: keeps the list compact
const belowClient = [
  "model", "runtime", "record", "proto", "api", "log", "tiered", "raft", "metadata", "coordinators",
  "partition", "controller", "broker", "security", "listener", "transport-kafka", "transport-grpc",
] as const;

const protocolImports = ["model", "runtime", "record", "api", "security", "listener", "client", "gateway"] as const;
const exchangeImports = [...protocolImports, "gateway-exchanges"] as const;
// biome-ignore format: keeps the list compact
const protocolGateways = [
  "gateway-mqtt", "gateway-nats", "gateway-redis", "gateway-zeromq", "gateway-exchanges", "gateway-amqp", "gateway-stomp",
  "gateway-sqs", "gateway-pubsub", "gateway-pulsar", "gateway-schema-registry", "gateway-amqp-management",
] as const;

/** By name without the scope, from the bottom. A package may import only from rows before its own. */
export const packageRules: Readonly<Record<string, PackageRule>> = {
  model: {
    directory: "base/model",
    job: "shared types: ids, offsets, error table, configuration tables",
    mayImport: [],
  },
  runtime: {
    directory: "base/runtime",
    job: "the outside world as ports, and their Node implementations",
    mayImport: ["model"],
  },
  sim: { directory: "base/sim", job: "deterministic in-memory ports", mayImport: ["model", "runtime"] },
  record: { directory: "base/record", job: "record batches as bytes", mayImport: ["model"] },
  proto: { directory: "base/proto", job: "the gRPC contract as TypeScript", mayImport: ["model"] },
  api: {
    directory: "base/api",
    job: "the operations that a cluster offers, in no protocol",
    mayImport: ["model", "record"],
  },
  schemas: {
    directory: "base/schemas",
    job: "Avro, Protobuf and JSON Schema: parsing, compatibility and values",
    mayImport: ["model", "record", "api"],
  },
  log: { directory: "storage/log", job: "one partition on one disk", mayImport: ["model", "runtime", "record"] },
  tiered: {
    directory: "storage/tiered",
    job: "a partition's older segments in an object store",
    mayImport: ["model", "runtime", "record", "api", "log"],
  },
  raft: { directory: "cluster/raft", job: "consensus; no I/O, no clock, no promises", mayImport: ["model"] },
  metadata: {
    directory: "cluster/metadata",
    job: "metadata records → immutable image and delta",
    mayImport: ["model", "proto"],
  },
  coordinators: {
    directory: "cluster/coordinators",
    job: "consumer groups, transactions and queues as state machines",
    mayImport: ["model", "runtime", "record", "api", "metadata"],
  },
  partition: {
    directory: "cluster/partition",
    job: "one replicated partition",
    mayImport: ["model", "runtime", "record", "api", "log", "metadata"],
  },
  controller: {
    directory: "controller",
    job: "the quorum that owns cluster metadata",
    mayImport: ["model", "runtime", "record", "api", "raft", "metadata"],
  },
  broker: {
    directory: "broker",
    job: "handles requests; turns metadata changes into partitions and groups",
    mayImport: ["model", "runtime", "record", "api", "log", "tiered", "metadata", "coordinators", "partition"],
  },
  security: {
    directory: "transports/security",
    job: "authentication, ACLs, quotas and the audit log",
    mayImport: ["model", "runtime", "api"],
  },
  listener: {
    directory: "transports/listener",
    job: "hosts the connections of any socket protocol: logins, limits, slow readers, draining",
    mayImport: ["model", "runtime", "api", "security"],
  },
  "transport-kafka": {
    directory: "transports/kafka",
    job: "the api behind the Kafka wire protocol",
    mayImport: ["model", "runtime", "record", "api", "security"],
  },
  "transport-grpc": {
    directory: "transports/grpc",
    job: "the api over gRPC, both ends",
    mayImport: ["model", "runtime", "proto", "api", "security"],
  },
  client: {
    directory: "client",
    job: "producer, consumer, admin: the SDK",
    mayImport: ["model", "runtime", "record", "api", "schemas", "security", "transport-grpc"],
  },
  backup: {
    directory: "backup",
    job: "copies a running cluster to an object store, and restores it",
    mayImport: ["model", "runtime", "record", "api", "tiered", "client"],
  },
  mirror: {
    directory: "mirror",
    job: "copies another cluster's topics at the same offsets, inside the brokers",
    mayImport: [
      "model",
      "runtime",
      "record",
      "api",
      "metadata",
      "partition",
      "broker",
      "transport-grpc",
      "transport-kafka",
    ],
  },
  replay: {
    directory: "replay",
    job: "plan, run, diff, verify",
    mayImport: ["model", "runtime", "record", "api", "client"],
  },
  "socket.io-adapter": {
    directory: "integrations/socket.io-adapter",
    job: "joins Socket.IO servers through a topic",
    mayImport: ["client"],
  },
  postgres: {
    directory: "integrations/postgres",
    job: "an outbox and a sink for PostgreSQL",
    mayImport: ["client", "runtime"],
  },
  nestjs: {
    directory: "integrations/nestjs",
    job: "a module for NestJS",
    mayImport: ["client", "postgres", "runtime"],
  },
  "rest-api": { directory: "gateways/rest-api", job: "the REST API's schemas and their types", mayImport: ["model"] },
  console: {
    directory: "gateways/console",
    job: "the web console, which knows only the REST API and the parsers that it shares with the CLI",
    mayImport: ["model", "rest-api"],
  },
  gateway: {
    directory: "gateways/core",
    job: "produces and reads for callers that do not find leaders themselves, in no protocol",
    mayImport: ["model", "runtime", "record", "api", "security", "listener", "client", "replay"],
  },
  "gateway-grpc": {
    directory: "gateways/grpc",
    job: "gRPC server reflection, and the gateway over gRPC",
    mayImport: ["model", "runtime", "proto", "transport-grpc", "client", "gateway"],
  },
  "gateway-http": {
    directory: "gateways/http",
    job: "the gateway over HTTP",
    mayImport: [
      "model",
      "runtime",
      "api",
      "security",
      "listener",
      "client",
      "replay",
      "rest-api",
      "console",
      "gateway",
    ],
  },
  "gateway-mqtt": { directory: "gateways/mqtt", job: "the gateway over MQTT", mayImport: protocolImports },
  "gateway-nats": { directory: "gateways/nats", job: "the gateway over NATS", mayImport: protocolImports },
  "gateway-redis": { directory: "gateways/redis", job: "the gateway over Redis Pub/Sub", mayImport: protocolImports },
  "gateway-zeromq": { directory: "gateways/zeromq", job: "the gateway over ZMTP", mayImport: protocolImports },
  "gateway-exchanges": {
    directory: "gateways/exchanges",
    job: "the exchanges, bindings and queues that AMQP and STOMP share",
    mayImport: protocolImports,
  },
  "gateway-amqp": { directory: "gateways/amqp", job: "the gateway over AMQP", mayImport: exchangeImports },
  "gateway-amqp-management": {
    directory: "gateways/amqp-management",
    job: "RabbitMQ's management HTTP API",
    mayImport: exchangeImports,
  },
  "gateway-stomp": { directory: "gateways/stomp", job: "the gateway over STOMP", mayImport: exchangeImports },
  "gateway-sqs": { directory: "gateways/sqs", job: "the gateway over Amazon SQS", mayImport: protocolImports },
  "gateway-pubsub": {
    directory: "gateways/pubsub",
    job: "the gateway over Google Pub/Sub",
    mayImport: [...protocolImports, "schemas", "transport-grpc"],
  },
  "gateway-pulsar": {
    directory: "gateways/pulsar",
    job: "the gateway over Pulsar",
    mayImport: [...protocolImports, "schemas"],
  },
  "gateway-schema-registry": {
    directory: "gateways/schema-registry",
    job: "Confluent's Schema Registry API",
    mayImport: [...protocolImports, "schemas"],
  },
  server: {
    directory: "server",
    job: "composes one process from configuration",
    mayImport: [...belowClient, "mirror", "gateway", "gateway-grpc", "gateway-http", ...protocolGateways],
  },
  "local-cluster": {
    directory: "tools/local-cluster",
    job: "a supervised cluster of processes on one machine",
    mayImport: ["model", "runtime", "server"],
  },
  testing: {
    directory: "tools/testing",
    job: "a whole cluster inside a test",
    mayImport: [...belowClient, "sim", "client", "mirror", "gateway", "gateway-http", ...protocolGateways, "server"],
  },
  cli: {
    directory: "cli",
    job: "the varve command",
    mayImport: [...belowClient, "schemas", "client", "backup", "replay", "gateway", "server", "local-cluster"],
  },
};

/** The name of the package in a directory such as `packages/gateways/core`, if the table has it. */
export function nameOfPackage(directory: string | undefined): string | undefined {
  return Object.keys(packageRules).find((name) => `packages/${packageRules[name]!.directory}` === directory);
}

/** Any package's tests may import these to use the simulator. */
const simForTests = ["sim", "runtime", "model"];

/** Packages with a `/node` entry point. */
const packagesWithNodeEntry: readonly string[] = ["runtime", "security", "server"];

/**
 * The files that may import a `/node` entry point; all others receive ports. The first match wins.
 * `lazy` allows only `await import(…)`, so that loading the file loads no Node built-ins.
 */
const nodeEntry: readonly { readonly path: RegExp; readonly how: "any" | "lazy" }[] = [
  { path: /^packages\/client\/src\/base\/node-ports\.ts$/, how: "any" },
  { path: /^packages\/client\/src\//, how: "lazy" },
  { path: /^packages\/server\/src\/node(\/|\.ts$)/, how: "any" },
  { path: /^packages\/server\/src\//, how: "lazy" },
  { path: /^packages\/(replay|transports\/(security|grpc))\/src\/node\//, how: "any" },
  { path: /^packages\/(cli|gateways\/http|tools\/[^/]+)\/src\//, how: "any" },
  { path: /^(packages\/.+\/test|test|bench|scripts|examples)\//, how: "any" },
];

interface Reference {
  readonly name: string;
  readonly entry: string;
}

/** `@varve/log/contract` → log, contract; undefined for third-party packages. */
export function parseSpecifier(specifier: string): Reference | undefined {
  const match = /^@varve\/([^/]+)(?:\/(.+))?$/.exec(specifier);
  return match === null ? undefined : { name: match[1]!, entry: match[2] ?? "." };
}

/** The packages above the SDK are tested against whole clusters, so their tests may use anything. */
function isAboveClient(name: string): boolean {
  return name !== "client" && layerOf(packageRules[name]!) >= layerOf(packageRules.client!);
}

function mayImport(from: string, to: string, part: "src" | "test"): boolean {
  if (part === "test" && (from === to || isAboveClient(from))) return true;
  return packageRules[from]!.mayImport.includes(to) || (part === "test" && simForTests.includes(to));
}

function describeViolation(from: string, to: string): string {
  const allowed = packageRules[from]!.mayImport;
  const layer = layerOf(packageRules[from]!);
  const list = allowed.length === 0 ? "nothing" : allowed.join(", ");
  const reason =
    layerOf(packageRules[to]!) > layer ? "imports go down only" : "the table does not allow this dependency";
  return `${from} (layer ${layer}) may import ${list}, not ${to} (layer ${layerOf(packageRules[to]!)}, ${packageRules[to]!.job}): ${reason}. Inject the dependency from a higher layer, or move the code.`;
}

function violationOf(tree: Tree, path: string, reference: Import): string | undefined {
  const { specifier } = reference;
  const target = parseSpecifier(specifier);
  const directory = packageOf(path);
  if (target === undefined)
    return specifier.startsWith(".") ? relativeImportViolation(path, directory, specifier) : undefined;
  const to = packageRules[target.name];
  if (to === undefined)
    return `there is no package @varve/${target.name}; the packages are listed in test/tidy/layers.ts`;
  if (!tree.has(`packages/${to.directory}/package.json`)) return `packages/${to.directory} does not exist yet`;
  const from = nameOfPackage(directory);
  const part = partOf(path) === "src" ? "src" : "test";
  if (from !== undefined && !mayImport(from, target.name, part)) return describeViolation(from, target.name);
  return entryViolation(path, target, reference);
}

/** scripts/ and site/ are not packages, so these files are imported by path. */
const sharedScripts = /^scripts\/(program|workspace)\.mjs$|^site\/(broken-links|paths)\.ts$/;

function relativeImportViolation(path: string, directory: string | undefined, specifier: string): string | undefined {
  if (directory === undefined) return undefined;
  const resolved = new URL(specifier, `file:///${path}`).pathname.slice(1);
  if (resolved.startsWith(`${directory}/`)) return undefined;
  const from = nameOfPackage(directory);
  const mayShareTestCode = partOf(path) === "test" && (from === undefined || isAboveClient(from));
  if (mayShareTestCode && (partOf(resolved) === "test" || sharedScripts.test(resolved))) return undefined;
  return `"${specifier}" leaves ${directory}: import the package by its name, or move the file`;
}

function entryViolation(path: string, target: Reference, reference: Import): string | undefined {
  switch (target.entry) {
    case ".":
      return undefined;
    case "load":
      return target.name === "cli" ? undefined : "only cli has a /load entry";
    case "state":
    case "tooling":
      return target.name === "client" ? undefined : `only client has a /${target.entry} entry`;
    case "postgres":
      return target.name === "nestjs" ? undefined : "only nestjs has a /postgres entry";
    case "contract":
      return partOf(path) === "test" ? undefined : "a contract suite is for tests: import it from a test only";
    case "node": {
      if (!packagesWithNodeEntry.includes(target.name))
        return `only ${packagesWithNodeEntry.join(", ")} have a /node entry, ${target.name} has none`;
      const allowed = nodeEntry.find((row) => row.path.test(path))?.how;
      if (allowed === "any" || (allowed === "lazy" && reference.kind !== "static")) return undefined;
      return allowed === "lazy"
        ? `@varve/${target.name}/node is loaded here by "await import(…)" only, so that this module runs in simulation`
        : `@varve/${target.name}/node is only for code that starts a process (client, server's node entry, cli, tools, tests, bench): take the ports as an argument`;
    }
    default:
      return `"${target.entry}" is not an entry point: import from "@varve/${target.name}" (or its /contract, or runtime's /node)`;
  }
}

export const importsGoDown: Rule = (tree) =>
  sources(tree).flatMap((path) =>
    sourceOf(tree.read(path)).imports.flatMap((reference) => {
      const violation = violationOf(tree, path, reference);
      return violation === undefined ? [] : [`${path}:${reference.line}: ${violation}`];
    }),
  );

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly exports?: Readonly<Record<string, unknown>>;
}

/** Checks each package's declared dependencies and entry points. */
export const manifestsGoDown: Rule = (tree) =>
  tree.paths.flatMap((path) => {
    if (!path.startsWith("packages/") || !path.endsWith("/package.json")) return [];
    const from = nameOfPackage(packageOf(path));
    if (from === undefined) return [`${path}: the package is in no layer; add it to test/tidy/layers.ts`];
    const manifest = JSON.parse(tree.read(path)) as Manifest;
    const found: string[] = [];
    for (const [names, part] of [
      [manifest.dependencies, "src"],
      [manifest.devDependencies, "test"],
    ] as const) {
      for (const name of Object.keys(names ?? {})) {
        const to = parseSpecifier(name)?.name;
        if (to === undefined) continue;
        if (packageRules[to] === undefined) found.push(`${path}: there is no package ${name}`);
        else if (!mayImport(from, to, part)) found.push(`${path}: ${describeViolation(from, to)}`);
      }
    }
    const entries = [".", "./contract", "./package.json", ...(packagesWithNodeEntry.includes(from) ? ["./node"] : [])];
    if (from === "cli") entries.push("./load");
    if (from === "nestjs") entries.push("./postgres");
    if (from === "client") entries.push("./state", "./tooling");
    for (const entry of Object.keys(manifest.exports ?? {})) {
      if (!entries.includes(entry))
        found.push(`${path}: "${entry}" is not an entry point; there are ${entries.join(", ")}`);
    }
    return found;
  });

/** Checks that the rows ascend by layer and import only from earlier rows, which rules out cycles. */
export function tableIsSound(table: Readonly<Record<string, PackageRule>>): readonly string[] {
  const names = Object.keys(table);
  return Object.values(table).flatMap((rule, at, rules) => {
    const found = rule.mayImport
      .filter((to) => !names.slice(0, at).includes(to))
      .map((to) => `${names[at]} may import ${to}, which is not in an earlier row`);
    const layerMin = at === 0 ? 0 : layerOf(rules[at - 1]!);
    return layerOf(rule) >= layerMin ? found : [...found, `${names[at]} is out of the order of the layers`];
  });
}
