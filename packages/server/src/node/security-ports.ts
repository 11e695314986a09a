// Loads what the security settings name: certificates, keys, the first password and the audit file.

import { openSync } from "node:fs";
import type { ServerConfig } from "@varve/model";
import { type Logger, type Metrics, type ServerTls, ThrottledLogger } from "@varve/runtime";
import { nodeClock, nodeHashing, nodeLogger } from "@varve/runtime/node";
import { jwtVerifier, loadOidc } from "@varve/security/node";
import { ConfigError } from "../config/config-error.ts";
import { parseGroupRule } from "../config/oidc.ts";
import type { SecurityPorts } from "../server-ports.ts";
import { parseCertificates } from "./certificate-checks.ts";
import { readSettingFile } from "./setting-file.ts";
import { TlsFiles, tlsPollMs } from "./tls-files.ts";

interface Observers {
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** Rejected TLS connections are logged at most this often per kind of listener, and so are the OIDC provider's failures. */
const rejectionLogIntervalMs = 10_000;

/**
 * Loads the certificates, keys, first password and audit file that the security settings name.
 * @param stopped ends the reloading of the tls files and the JWKS.
 * @throws {ConfigError}
 */
export async function loadSecurityPorts(
  config: ServerConfig,
  observers: Observers,
  stopped: AbortSignal,
): Promise<SecurityPorts> {
  return {
    hashing: nodeHashing,
    superUserPassword: await readPassword(config, "super.user.password.file"),
    verifyToken: await loadTokenVerifier(config, observers, stopped),
    oidc: await loadOidcLogins(config, observers),
    auditLogger: openAuditFile(config["audit.log.file"]),
    tls: config["tls.cert.file"] === "" ? undefined : await loadTls(config, observers, stopped),
  };
}

async function readPassword(
  config: ServerConfig,
  key: "super.user.password.file" | "console.oidc.client.secret.file",
): Promise<string | undefined> {
  const path = config[key];
  if (path === "") return undefined;
  const password = (await readSettingFile(key, path, true)).replace(/\r?\n$/, "");
  if (password === "" || /[\r\n\0]/.test(password))
    throw new ConfigError(`${key} ${path} must hold one line: the password`);
  return password;
}

async function loadTokenVerifier(
  config: ServerConfig,
  observers: Observers,
  signal: AbortSignal,
): Promise<SecurityPorts["verifyToken"]> {
  const key = "sasl.oauthbearer.jwks.endpoint.url";
  if (config[key] === "") return undefined;
  const caKey = "sasl.oauthbearer.jwks.endpoint.ca.file";
  const readCa = config[caKey] === "" ? undefined : () => readCertificates(caKey, config[caKey]);
  // An unusable file stops the start, although an unreachable URL does not.
  await readCa?.();
  return jwtVerifier({
    ...observers,
    signal,
    jwksUrl: config[key],
    readCa,
    issuer: config["sasl.oauthbearer.expected.issuer"],
    audience: config["sasl.oauthbearer.expected.audience"],
    audienceClaim: config["sasl.oauthbearer.audience.claim.name"],
    userClaim: config["sasl.oauthbearer.sub.claim.name"],
  }).catch((cause: Error) => {
    throw new ConfigError(`cannot load ${key} ${config[key]}: ${cause.message}`, { cause });
  });
}

async function loadOidcLogins(config: ServerConfig, { logger }: Observers): Promise<SecurityPorts["oidc"]> {
  if (config["console.oidc.issuer"] === "" || config["gateway.listener"] === "") return undefined;
  const caKey = "console.oidc.ca.file";
  const readCa = config[caKey] === "" ? undefined : () => readCertificates(caKey, config[caKey]);
  const readSecret = () => readPassword(config, "console.oidc.client.secret.file");
  // An unusable file stops the start, although an unreachable provider does not.
  await Promise.all([readCa?.(), readSecret()]);
  return loadOidc({
    clock: nodeClock,
    logger: new ThrottledLogger({ clock: nodeClock, logger }, { intervalMs: rejectionLogIntervalMs }),
    readCa,
    readSecret,
    issuer: config["console.oidc.issuer"],
    discoveryUrl: config["console.oidc.discovery.url"] || undefined,
    endpointOrigins: config["console.oidc.endpoint.origins"],
    clientId: config["console.oidc.client.id"],
    redirectUrl: config["console.oidc.redirect.url"],
    scopes: config["console.oidc.scopes"],
    personClaim: config["console.oidc.person.claim.name"],
    groupsClaim: config["console.oidc.groups.claim.name"],
    rules: config["console.oidc.group.principals"].map(parseGroupRule),
    sessionMs: config["console.oidc.session.ms"],
  });
}

async function readCertificates(key: string, path: string): Promise<string> {
  const text = await readSettingFile(key, path);
  parseCertificates({ label: `${key} ${path}`, text });
  return text;
}

function openAuditFile(path: string): Logger | undefined {
  try {
    return path === "" ? undefined : nodeLogger({ level: "info", descriptor: openSync(path, "a", 0o600) });
  } catch (cause) {
    throw new ConfigError(`cannot open audit.log.file ${path}: ${(cause as Error).message}`, { cause });
  }
}

async function loadTls(
  config: ServerConfig,
  { logger, metrics }: Observers,
  stopped: AbortSignal,
): Promise<SecurityPorts["tls"]> {
  const files = await TlsFiles.open(config, { logger, metrics });
  const poll = () => void setTimeout(() => stopped.aborted || files.poll().then(poll), tlsPollMs).unref();
  poll();
  const rejections = metrics.counter({
    name: "varve_tls_rejected_connections_total",
    help: "Connections rejected for plaintext, a failed handshake or their certificate.",
  });
  const reporter = (listener: string): ServerTls["rejected"] => {
    const clock = { monotonicMs: () => performance.now() };
    const log = new ThrottledLogger({ clock, logger }, { intervalMs: rejectionLogIntervalMs });
    return (client, cause) => {
      rejections.add(1);
      log.warn("rejected a connection", { listener, client, cause });
    };
  };
  const allowPlaintext = !config["tls.required"];
  const clientCertificate = config["tls.client.ca.file"] === "" ? "none" : "optional";
  return {
    clients: { material: () => files.clients, clientCertificate, allowPlaintext, rejected: reporter("client") },
    cluster: {
      material: () => files.cluster,
      clientCertificate: "required",
      allowPlaintext,
      rejected: reporter("cluster"),
    },
  };
}
