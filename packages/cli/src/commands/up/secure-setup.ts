// Creates or renews the certificates, the admin's password and the client settings of a secure
// local cluster. Runs before the nodes start.

import { createPrivateKey, type X509Certificate } from "node:crypto";
import { existsSync, readFileSync, rmSync } from "node:fs";
import type { SecurityFiles } from "@varve/local-cluster";
import { kafkaBootstrapOf, type LocalLayout } from "@varve/local-cluster";
import { readSecretFile } from "../../files/read-secret.ts";
import { writeFiles } from "../../files/write-files.ts";
import { generatePassword } from "../access/generate-password.ts";
import {
  authorityFiles,
  dayMs,
  nodeFiles,
  type PairFiles,
  writeAuthority,
  writeCertificate,
} from "../certificates/directory.ts";
import { isSignedBy, readCertificates } from "../certificates/inspect.ts";

const authorityDays = 3_650;
const certificateDays = 365;
/** A local cluster's certificate is renewed if it expires within this many days. */
const renewalDays = 30;
const hosts = ["localhost", "127.0.0.1"];

/**
 * Creates or renews a secure local cluster's certificates, admin password and client settings.
 * @returns warnings for the user.
 */
export async function prepareSecurity(files: SecurityFiles, layout: LocalLayout): Promise<readonly string[]> {
  const { directory, caFile, user, passwordFile } = files;
  // The files are few and small, and an interrupted setup is completed by the next start.
  const { signal } = new AbortController();
  const warnings: string[] = [];
  if ((await usableCertificate(authorityFiles(directory), signal)) === undefined) {
    if (existsSync(caFile))
      warnings.push("the CA was expiring or unusable and is replaced; issue your own client certificates again");
    await writeAuthority(directory, authorityDays);
  }
  const authorities = await readCertificates(caFile, signal);
  const wanted = [
    ...layout.nodes.map(({ nodeId }) => [nodeFiles(directory, nodeId), { kind: "node", nodeId, hosts }] as const),
    [files, { kind: "client", user }] as const,
  ];
  for (const [pair, request] of wanted) {
    const current = await usableCertificate(pair, signal);
    if (current === undefined || !isSignedBy(current, authorities))
      await writeCertificate(directory, request, certificateDays, signal);
  }
  if (!existsSync(passwordFile)) await writeFiles([{ path: passwordFile, text: generatePassword() }]);
  await writeKafkaSettings(files, kafkaBootstrapOf(layout), await readSecretFile(passwordFile, signal));
  return warnings;
}

/**
 * Returns an existing certificate if it can be kept. Undefined if it or its key is missing, corrupt, mismatched or
 * due for renewal.
 */
async function usableCertificate(
  { certFile, keyFile }: PairFiles,
  signal: AbortSignal,
): Promise<X509Certificate | undefined> {
  try {
    const certificate = (await readCertificates(certFile, signal))[0]!;
    const isCurrent =
      Date.parse(certificate.validFrom) <= Date.now() &&
      Date.parse(certificate.validTo) > Date.now() + renewalDays * dayMs;
    return isCurrent && certificate.checkPrivateKey(createPrivateKey(readFileSync(keyFile))) ? certificate : undefined;
  } catch (error) {
    // Another user's files may be fine, and must not be replaced.
    if ((error as NodeJS.ErrnoException).code === "EACCES") throw error;
    return undefined;
  }
}

/**
 * Writes the config files with which kcat and Java clients log in. They are rewritten at each start, since the
 * ports can change.
 */
async function writeKafkaSettings(
  files: SecurityFiles,
  bootstrap: string | undefined,
  password: string,
): Promise<void> {
  const { caFile, user, kcatConfigFile, javaPropertiesFile } = files;
  if (bootstrap === undefined) {
    for (const path of [kcatConfigFile, javaPropertiesFile]) rmSync(path, { force: true });
    return;
  }
  const common = { "bootstrap.servers": bootstrap, "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-256" };
  const kcat = { ...common, "sasl.username": user, "sasl.password": password, "ssl.ca.location": caFile };
  const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password=${JSON.stringify(password)};`;
  const java = {
    ...common,
    "sasl.jaas.config": login,
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": caFile,
  };
  const lines = (settings: object) =>
    Object.entries(settings)
      .map(([key, value]) => `${key}=${value}\n`)
      .join("");
  await writeFiles([
    { path: kcatConfigFile, text: lines(kcat) },
    { path: javaPropertiesFile, text: escapeProperties(lines(java)) },
  ]);
}

/** Escapes text for a Java properties file, which is read as Latin-1 with backslash escapes. */
function escapeProperties(text: string): string {
  return text
    .replaceAll("\\", "\\\\")
    .replaceAll(/[\u007f-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
