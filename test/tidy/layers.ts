// The package layers, and the rules that check every import and package.json against them.

import { type Import, sourceOf } from "./source.ts";
import { packageOf, partOf, type Rule, sources, type Tree } from "./tree.ts";

export interface PackageRule {
  readonly layer: number;
  /** The package's purpose, quoted in violation messages. */
  readonly job: string;
  readonly mayImport: readonly string[];
}

// biome-ignore format: keeps the list compact
const belowServer = [
  "model", "proto", "raft", "record", "runtime", "log", "metadata", "api", "controller", "partition", "coordinator", "group",
  "transaction", "share", "security", "transport-grpc", "transport-kafka", "broker",
] as const;

export const packageRules: Readonly<Record<string, PackageRule>> = {
  model: { layer: 0, job: "shared types: ids, offsets, error table, configuration tables", mayImport: [] },
  "rest-api": { layer: 1, job: "the REST API's schemas and their types", mayImport: ["model"] },
  console: { layer: 2, job: "the web console, which knows only the REST API", mayImport: ["rest-api"] },
  runtime: { layer: 1, job: "the outside world as ports, and their Node implementations", mayImport: ["model"] },
  record: { layer: 1, job: "record batches as bytes", mayImport: ["model"] },
  raft: { layer: 1, job: "consensus; no I/O, no clock, no promises", mayImport: ["model"] },
  proto: { layer: 1, job: "the gRPC contract as TypeScript", mayImport: ["model"] },
  api: { layer: 2, job: "the operations that a cluster offers, in no protocol", mayImport: ["model", "record"] },
  log: { layer: 2, job: "one partition on one disk", mayImport: ["model", "runtime", "record"] },
  metadata: { layer: 2, job: "metadata records → immutable image and delta", mayImport: ["model", "proto"] },
  coordinator: { layer: 2, job: "runs a state machine on a partition of an internal topic", mayImport: ["model", "runtime", "record"] },
  sim: { layer: 2, job: "deterministic in-memory ports", mayImport: ["model", "runtime"] },
  security: { layer: 3, job: "authentication, ACLs, quotas and the audit log", mayImport: ["model", "runtime", "api"] },
  controller: {
    layer: 4,
    job: "the quorum that owns cluster metadata",
    mayImport: ["model", "runtime", "record", "raft", "metadata", "api"],
  },
  partition: { layer: 4, job: "one replicated partition", mayImport: ["model", "runtime", "record", "log", "metadata", "api"] },
  group: {
    layer: 4,
    job: "consumer groups as a state machine",
    mayImport: ["model", "runtime", "record", "metadata", "api", "coordinator"],
  },
  transaction: {
    layer: 4,
    job: "the transaction coordinator as a state machine",
    mayImport: ["model", "runtime", "record", "metadata", "api", "coordinator"],
  },
  share: {
    layer: 4,
    job: "queues as state machines",
    mayImport: ["model", "runtime", "record", "metadata", "api", "coordinator"],
  },
  "transport-grpc": { layer: 4, job: "the api over gRPC, both ends", mayImport: ["model", "runtime", "proto", "api", "security"] },
  "transport-kafka": {
    layer: 4,
    job: "the api behind the Kafka wire protocol",
    mayImport: ["model", "runtime", "record", "api", "security"],
  },
  broker: {
    layer: 5,
    job: "handles requests; turns metadata changes into partitions and groups",
    mayImport: ["model", "runtime", "record", "log", "metadata", "api", "partition", "coordinator", "group", "transaction", "share"],
  },
  client: {
    layer: 5,
    job: "producer, consumer, admin: the SDK",
    mayImport: ["model", "runtime", "record", "api", "security", "transport-grpc"],
  },
  replay: { layer: 6, job: "plan, run, diff, verify", mayImport: ["model", "runtime", "record", "api", "client"] },
  load: { layer: 6, job: "workloads, open-loop schedule, histograms", mayImport: ["model", "runtime", "record", "api", "client"] },
  gateway: {
    layer: 7,
    job: "produces and reads for callers that do not find leaders themselves, in no protocol",
    mayImport: ["model", "runtime", "record", "api", "security", "client", "replay"],
  },
  "gateway-grpc": {
    layer: 8,
    job: "gRPC server reflection, and the gateway over gRPC",
    mayImport: ["model", "runtime", "proto", "transport-grpc", "client", "gateway"],
  },
  "gateway-http": {
    layer: 8,
    job: "the gateway over HTTP",
    mayImport: ["model", "runtime", "api", "security", "client", "replay", "gateway", "rest-api", "console"],
  },
  server: {
    layer: 9,
    job: "composes one process from configuration",
    mayImport: ["gateway", "gateway-grpc", "gateway-http", ...belowServer],
  },
  cli: { layer: 10, job: "the varve command", mayImport: ["server", "client", "replay", "load", "gateway", ...belowServer] },
  testing: {
    layer: 10,
    job: "a whole cluster inside a test",
    mayImport: ["server", "client", "sim", "gateway", "gateway-http", ...belowServer],
  },
};

/** Any package's tests may import these to use the simulator. */
const simForTests = ["sim", "runtime", "model"];

/** Packages with a `/node` entry point. */
const packagesWithNodeEntry: readonly string[] = ["runtime", "security", "server"];

/**
 * The files that may import a `/node` entry point; all others receive ports. The first match wins.
 * `lazy` allows only `await import(…)`, so that loading the file loads no Node built-ins.
 */
const nodeEntry: readonly { readonly path: RegExp; readonly how: "any" | "lazy" }[] = [
  { path: /^packages\/client\/src\//, how: "lazy" },
  { path: /^packages\/server\/src\/node(\/|\.ts$)/, how: "any" },
  { path: /^packages\/server\/src\//, how: "lazy" },
  { path: /^packages\/(replay|security|transport-grpc)\/src\/node\//, how: "any" },
  { path: /^packages\/(cli|gateway-http|load|testing)\/src\//, how: "any" },
  { path: /^(packages\/[^/]+\/test|test|bench|scripts|examples)\//, how: "any" },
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

function mayImport(from: string, to: string, part: "src" | "test"): boolean {
  if (from === to && part === "test") return true;
  // Packages built on the SDK are tested against a whole cluster.
  if (to === "testing" && part === "test") return packageRules[from]!.mayImport.includes("client");
  return packageRules[from]!.mayImport.includes(to) || (part === "test" && simForTests.includes(to));
}

function describeViolation(from: string, to: string): string {
  const { layer, mayImport: allowed } = packageRules[from]!;
  const list = allowed.length === 0 ? "nothing" : allowed.join(", ");
  const reason = packageRules[to]!.layer >= layer ? "imports go down only, never sideways" : "the table does not allow this dependency";
  return `${from} (layer ${layer}) may import ${list}, not ${to} (layer ${packageRules[to]!.layer}, ${packageRules[to]!.job}): ${reason}. Inject the dependency from a higher layer, or move the code.`;
}

function violationOf(tree: Tree, path: string, reference: Import): string | undefined {
  const { specifier } = reference;
  const target = parseSpecifier(specifier);
  const directory = packageOf(path);
  if (target === undefined) return specifier.startsWith(".") ? relativeImportViolation(path, directory, specifier) : undefined;
  const to = packageRules[target.name];
  if (to === undefined) return `there is no package @varve/${target.name}; the packages are listed in test/tidy/layers.ts`;
  if (!tree.has(`packages/${target.name}/package.json`)) return `packages/${target.name} does not exist yet`;
  const from = directory?.startsWith("packages/") ? directory.slice("packages/".length) : undefined;
  const part = partOf(path) === "src" ? "src" : "test";
  if (from !== undefined && packageRules[from] !== undefined && !mayImport(from, target.name, part))
    return describeViolation(from, target.name);
  return entryViolation(path, target, reference);
}

/** bench/ and test/ may import these files by path, because scripts/ is not a package. */
const sharedScripts = /^scripts\/(program\.mjs$|kafka\/)/;

function relativeImportViolation(path: string, directory: string | undefined, specifier: string): string | undefined {
  if (directory === undefined) return undefined;
  const resolved = new URL(specifier, `file:///${path}`).pathname.slice(1);
  if (resolved.startsWith(`${directory}/`)) return undefined;
  if (sharedScripts.test(resolved) && !directory.startsWith("packages/")) return undefined;
  return `"${specifier}" leaves ${directory}: import the package by its name, or move the file`;
}

function entryViolation(path: string, target: Reference, reference: Import): string | undefined {
  switch (target.entry) {
    case ".":
      return undefined;
    case "contract":
      return partOf(path) === "test" ? undefined : "a contract suite is for tests: import it from a test only";
    case "node": {
      if (!packagesWithNodeEntry.includes(target.name))
        return `only ${packagesWithNodeEntry.join(", ")} have a /node entry, ${target.name} has none`;
      const allowed = nodeEntry.find((row) => row.path.test(path))?.how;
      if (allowed === "any" || (allowed === "lazy" && reference.kind !== "static")) return undefined;
      return allowed === "lazy"
        ? `@varve/${target.name}/node is loaded here by "await import(…)" only, so that this module runs in simulation`
        : `@varve/${target.name}/node is only for code that starts a process (client, server's node entry, cli, load, tests, bench): take the ports as an argument`;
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
    const from = /^packages\/([^/]+)\/package\.json$/.exec(path)?.[1];
    if (from === undefined) return [];
    if (packageRules[from] === undefined) return [`${path}: ${from} is in no layer; add it to test/tidy/layers.ts`];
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
    for (const entry of Object.keys(manifest.exports ?? {})) {
      if (!entries.includes(entry)) found.push(`${path}: "${entry}" is not an entry point; there are ${entries.join(", ")}`);
    }
    return found;
  });

/** Checks that the table allows only imports from lower layers, which rules out cycles. */
export function tableIsSound(table: Readonly<Record<string, PackageRule>>): readonly string[] {
  return Object.entries(table).flatMap(([from, { layer, mayImport: allowed }]) =>
    allowed.flatMap((to) => {
      const other = table[to];
      if (other === undefined) return [`${from} may import ${to}, which is not in the table`];
      return other.layer < layer ? [] : [`${from} (layer ${layer}) may import ${to} (layer ${other.layer}), which is not below it`];
    }),
  );
}
