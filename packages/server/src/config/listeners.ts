// Validates the addresses that a server binds and advertises.

import { isIP } from "node:net";
import {
  enabledProtocols,
  extraListeners,
  hostOf,
  isLoopback,
  namedListenersMax,
  protocols,
  type ServerConfig,
} from "@varve/model";
import { jobsTopicProblems, routeProblems } from "./routes.ts";
import { missingSecurity } from "./security.ts";

export function listenerProblems(config: ServerConfig): readonly string[] {
  return [
    ...boundProblems(config),
    ...advertisedProblems(config),
    ...gatewayProblems(config),
    ...protocolProblems(config),
  ];
}

function* boundProblems(config: ServerConfig): Generator<string> {
  const isAlone = config["controller.quorum.voters"].length === 0;
  const listeners = [
    ...config.listener.map((address) => ["listener", address] as const),
    ...(isAlone ? [] : [["cluster.listener", config["cluster.listener"]] as const]),
    ...(config["http.listener"] === "" ? [] : [["http.listener", config["http.listener"]] as const]),
    ...config["kafka.listener"].map((address) => ["kafka.listener", address] as const),
    ...(config["gateway.listener"] === "" ? [] : [["gateway.listener", config["gateway.listener"]] as const]),
    ...enabledProtocols(config).map((name) => [`${name}.listener`, config[`${name}.listener`]] as const),
    ...extraListeners(config).map(({ key, address }) => [key, address] as const),
  ];
  const missing = config.insecure ? undefined : missingSecurity(config);
  const owners = new Map<string, string>();
  for (const [key, address] of listeners) {
    const host = hostOf(address);
    if (host === undefined) yield malformed(key, address);
    else if (missing !== undefined && !isLoopback(host)) {
      yield `${key} ${address} is not loopback, so it needs ${missing}, or else --insecure (VARVE_INSECURE=true)`;
    } else if (!["listener", "cluster.listener", "http.listener"].includes(key) && !address.endsWith(":0")) {
      const owner = owners.get(address);
      if (owner !== undefined) yield `${key} ${address} is already used by ${owner}: each listener needs its own port`;
    }
    if (!owners.has(address)) owners.set(address, key);
  }
  if (config.listener.length === 0 && config.roles.includes("broker"))
    yield "listener is empty: a broker needs at least one";
  const { length } = config["kafka.listener"];
  if (length > namedListenersMax) yield `kafka.listener has ${length} addresses, the limit is ${namedListenersMax}`;
}

function* advertisedProblems(config: ServerConfig): Generator<string> {
  for (const name of ["listener", "cluster.listener", "pulsar.listener", "pulsar.external.listener"] as const) {
    const key = `advertised.${name}` as const;
    for (const address of [config[key]].flat())
      if (address !== "" && hostOf(address) === undefined) yield malformed(key, address);
  }
  for (const address of config["advertised.kafka.listener"]) {
    if (hostOf(address) === undefined) yield malformed("advertised.kafka.listener", address);
    else if (address.endsWith(":0")) yield `advertised.kafka.listener ${address}: clients cannot connect to port 0`;
  }
  for (const key of ["listener", "kafka.listener"] as const) {
    const { length } = config[`advertised.${key}`];
    if (length === 0 || length === config[key].length) continue;
    yield `advertised.${key} has ${length} addresses and ${key} ${config[key].length}: give one per listener, in the same order`;
  }
}

function* gatewayProblems(config: ServerConfig): Generator<string> {
  if (config["gateway.listener"] !== "" && !config.roles.includes("broker"))
    yield "gateway.listener needs the broker role";
  for (const host of config["gateway.allowed.hosts"]) {
    if (!/^[\w.-]+$/.test(host))
      yield `gateway.allowed.hosts: ${JSON.stringify(host)} must be a host name, without scheme, port or wildcard`;
  }
  for (const proxy of config["gateway.trusted.proxies"]) {
    const [, address = "", bits = 0] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(proxy) ?? [];
    if (isIP(address) !== 0 && Number(bits) <= (isIP(address) === 4 ? 32 : 128)) continue;
    yield `gateway.trusted.proxies: ${JSON.stringify(proxy)} must be an IP address or a CIDR range, as in 10.0.0.0/24`;
  }
  for (const origin of config["gateway.allowed.origins"]) {
    if (/^https?:[^*]*$/.test(origin) && URL.canParse(origin) && new URL(origin).origin === origin) continue;
    yield `gateway.allowed.origins: ${JSON.stringify(origin)} must be an origin without a path, as in https://app.example.com`;
  }
}

function* protocolProblems(config: ServerConfig): Generator<string> {
  const extras = extraListeners(config);
  const mains = enabledProtocols(config).map((protocol) => {
    const key = `${protocol}.listener` as const;
    return { protocol, key, address: config[key] };
  });
  for (const { key } of mains) if (!config.roles.includes("broker")) yield `${key} needs the broker role`;
  for (const { protocol, key, address } of [...mains, ...extras]) {
    const { lacksTls, title } = protocols[protocol];
    const isExposed = !isLoopback(hostOf(address) ?? "localhost");
    if (lacksTls && isExposed && !config.insecure && missingSecurity(config) === undefined)
      yield `${key} ${address} is not loopback, and ${title} has no TLS: bind it to 127.0.0.1 behind a TLS proxy, or use --insecure (VARVE_INSECURE=true)`;
  }
  for (const [at, { protocol, key, name, address }] of extras.entries()) {
    if (config[`${protocol}.listener`] === "") yield `${key} needs ${protocol}.listener`;
    if (!/^[\w-]{1,100}$/.test(name))
      yield `${key} ${address} needs a name of letters, digits, _ and -, as in results=127.0.0.1:5558`;
    else if (extras.findIndex((other) => other.key === key && other.name === name) < at)
      yield `${key} has the name ${name} twice`;
  }
  yield* routeProblems(config["gateway.routes"]);
  yield* jobsTopicProblems(config["zeromq.jobs.topic"], config["gateway.routes"]);
}

function malformed(key: string, address: string): string {
  // Kafka writes its listeners as PLAINTEXT://host:port.
  const prefix = /^\w+:\/\//.exec(address)?.[0];
  return `${key} must be host:port, not ${JSON.stringify(address)}${prefix === undefined ? "" : `; leave out ${prefix}`}`;
}
