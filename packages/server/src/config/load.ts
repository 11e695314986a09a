// Loads the server config and reports all problems at once. Precedence: flags, environment, file,
// the deployment's default data directory, defaults.

import {
  brokersPerNodeMax,
  defaults,
  durationsInMs,
  nodeOfBroker,
  type Property,
  parseValue,
  printValue,
  type ServerConfig,
  type ServerConfigKey,
  serverConfigTable,
} from "@varve/model";
import { listenerProblems } from "./listeners.ts";
import { objectStoreProblems } from "./object-store.ts";
import { securityProblems } from "./security.ts";
import { clusterProblems } from "./voters.ts";

export interface ConfigSources {
  /** Values from the config file, and its name for error messages. */
  readonly file?: { readonly name: string; readonly values: ReadonlyMap<string, unknown> };
  /** The environment variables. `VARVE_NODE_ID` sets `node.id`; variables without the prefix are ignored. */
  readonly environment: ReadonlyMap<string, string>;
  /** The unparsed values of command-line flags, by setting key. */
  readonly flags: ReadonlyMap<string, string>;
}

export type LoadedConfig =
  | {
      readonly kind: "ok";
      readonly config: ServerConfig;
      readonly sourceOf: ReadonlyMap<ServerConfigKey, string>;
      readonly warnings: readonly string[];
    }
  | { readonly kind: "problems"; readonly problems: readonly string[] };

/**
 * The environment variable that sets `data.dir` unless anything else does. The container image uses it, so that a
 * config file can override it.
 */
export const defaultDataDirVariable = "VARVE_DEFAULT_DATA_DIR";

/**
 * Matches the `VARVE_` variables that are not server settings, but meant for the client, the launcher, the
 * runtime, the tests or deploy/compose.yaml.
 */
const otherVariables =
  /^VARVE_(?:BOOTSTRAP|CONFIG|DEFAULT_DATA_DIR|DISABLE_NODE_INTERNALS|FORMAT|TIMEOUT|TEST_.*|UP_.*|IMAGE|(?:[A-Z]+_)?PORT_[1-3])$/;
/** Matches the `VARVE_` variables that hold a client's credentials, and are not server settings. */
const loginVariables =
  /^VARVE_(?:PROFILE|PROFILES_FILE|TLS(?:_CA|_CERT|_KEY|_SERVER_NAME)?|USER|MECHANISM|(?:PASSWORD|TOKEN)(?:_FILE)?)$/;
/**
 * Variables that Kubernetes injects for a Service named varve*, such as
 * `VARVE_PORT=tcp://10.96.0.7:7070`. A numeric `VARVE_PORT` is a user's mistake and is still
 * reported.
 */
const serviceLink =
  /^VARVE_(?:\w+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?|PORT(?==\w+:\/\/))=/;

/** Returns the environment variable of a setting: `VARVE_NODE_ID` for `node.id`. */
export function environmentName(key: string): string {
  return `VARVE_${key.toUpperCase().replaceAll(".", "_")}`;
}

/** Returns the command-line flag of a setting: `node-id` for `node.id`. */
export function flagName(key: string): string {
  return key.replaceAll(".", "-");
}

export function loadServerConfig(sources: ConfigSources): LoadedConfig {
  const values: Record<string, unknown> = { ...defaults(serverConfigTable) };
  const sourceOf = new Map<ServerConfigKey, string>();
  const problems: string[] = [];
  const warnings: string[] = [];
  const set = (key: string, text: string, source: string) => {
    if (!isKey(key))
      return problems.push(`${source}: ${JSON.stringify(key)} is not a setting; \`varve server --help\` lists them`);
    const parsed = parseValue(key, serverConfigTable[key] as Property, text);
    if ("problem" in parsed) return problems.push(`${source}: ${parsed.problem}`);
    const { file } = sources;
    // Variables are often set out of sight, by an image or a service manager.
    if (
      source.startsWith("environment") &&
      file?.values.has(key) &&
      printValue(values[key]) !== printValue(parsed.value)
    )
      warnings.push(`${source} overrides ${key} in ${file.name}`);
    values[key] = parsed.value;
    sourceOf.set(key, source);
  };

  const defaultDataDir = sources.environment.get(defaultDataDirVariable);
  if (defaultDataDir) set("data.dir", defaultDataDir, defaultDataDirVariable);
  for (const [key, value] of sources.file?.values ?? []) {
    const { name } = sources.file!;
    if (typeof value !== "object" || value === null || Array.isArray(value)) set(key, printValue(value), name);
    else problems.push(`${name}: ${key} has nested settings; use full dotted keys, as in "node.id: 2"`);
  }
  const keyOfVariable = new Map(Object.keys(serverConfigTable).map((key) => [environmentName(key), key]));
  for (const [name, text] of sources.environment) {
    if (
      !name.startsWith("VARVE_") ||
      otherVariables.test(name) ||
      loginVariables.test(name) ||
      serviceLink.test(`${name}=${text}`)
    )
      continue;
    const key = keyOfVariable.get(name);
    if (key === undefined) problems.push(`environment: ${name} names no setting; \`varve server --help\` lists them`);
    else set(key, text, `environment variable ${name}`);
  }
  for (const [key, text] of sources.flags) set(key, text, `flag --${flagName(key)}`);

  Object.assign(values, durationsInMs(Object.fromEntries([...sourceOf.keys()].map((key) => [key, values[key]]))));
  const config = values as ServerConfig;
  problems.push(...configProblems(config));
  const nodeId = config["node.id"];
  if (nodeOfBroker(nodeId) !== nodeId)
    warnings.push(
      `node.id ${nodeId} is reserved for a broker of node ${nodeOfBroker(nodeId)}, and counts as part of that node`,
    );
  return problems.length > 0 ? { kind: "problems", problems } : { kind: "ok", config, sourceOf, warnings };
}

/** Checks a parsed server config for invalid or conflicting settings, and returns a message for each. */
export function configProblems(config: ServerConfig): readonly string[] {
  const checks = [listenerProblems, clusterProblems, brokersProblems, securityProblems, objectStoreProblems];
  return [...checks, memoryProblems].flatMap((check) => check(config));
}

function memoryProblems({ "memory.bytes": bytes }: ServerConfig): readonly string[] {
  return bytes === 0 || bytes >= 64 * 2 ** 20 ? [] : [`memory.bytes must be 0 or at least 64MiB, not ${bytes} bytes`];
}

function brokersProblems({ brokers }: ServerConfig): readonly string[] {
  if (brokers === "auto" || (/^[1-9]\d*$/.test(brokers) && Number(brokers) <= brokersPerNodeMax)) return [];
  return [`brokers must be auto or a number from 1 to ${brokersPerNodeMax}, not ${JSON.stringify(brokers)}`];
}

function isKey(key: string): key is ServerConfigKey {
  return Object.hasOwn(serverConfigTable, key);
}
