// Runs one load against a broker with TLS and enforced ACLs, as a user who is not a super user.

import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type AclSpec, connect } from "@varve/client";
import { createAuthority, issueCertificate } from "@varve/security/node";
import { retry, spawnBroker } from "../broker-process.ts";
import { discardWarmDirectories, warmBrokerDirectory } from "../warm-directories.ts";
import type { LoadResult } from "./protocol.ts";
import { type Load, retentionFlags, runLoadOn } from "./run-load.ts";

/** The same for every load, because the shared data directory keeps its super user. */
const admin = { username: "admin", password: randomUUID() };
const user = { username: "bench", password: randomUUID() };
const dayMs = 86_400_000;

/** @param aclCount the ACLs in the cluster, including the two that the load needs. */
export async function runSecureLoad(load: Load, directory: string, aclCount = 2): Promise<LoadResult> {
  const secrets = mkdtempSync(join(tmpdir(), "varve-bench-tls-"));
  const { ca, flags } = await writeSecrets(secrets);
  const dataDirectory = await warmBrokerDirectory(directory);
  const broker = await spawnBroker({ directory, dataDirectory, flags: [...retentionFlags, ...flags] });
  try {
    await using varve = await retry(() => connect(broker.address, { tls: { ca }, auth: admin }));
    const { security } = varve.admin;
    await security.createUser(user.username, user.password);
    await security.createAcls(acls(load.topic, aclCount));
    const result = await runLoadOn([broker], load, { ca, ...user });
    await varve.admin.deleteTopic(load.topic);
    await security.deleteAcls({ resourceType: "topic" });
    await security.deleteAcls({ resourceType: "cluster" });
    await security.deleteUser(user.username);
    return result;
  } catch (error) {
    discardWarmDirectories(directory);
    throw error;
  } finally {
    await broker.end("SIGTERM");
    rmSync(secrets, { recursive: true });
  }
}

async function writeSecrets(directory: string): Promise<{ readonly ca: string; readonly flags: readonly string[] }> {
  const validity = { notBefore: new Date(Date.now() - dayMs), notAfter: new Date(Date.now() + dayMs) };
  const authority = await createAuthority("Benchmark CA", validity);
  const { cert, key } = await issueCertificate(authority, { kind: "node", nodeId: 1, hosts: ["127.0.0.1"] }, validity);
  const files = Object.entries({
    "tls-cert-file": cert,
    "tls-key-file": key,
    "super-user-password-file": admin.password,
  });
  for (const [name, text] of files) writeFileSync(join(directory, name), text, { mode: 0o600 });
  const flags = files.map(([name]) => `--${name}=${join(directory, name)}`);
  return { ca: authority.cert, flags: [...flags, "--access-control=enforce", `--super-users=User:${admin.username}`] };
}

/** Of the extra ACLs, a third each name the load's topic for other users, other topics, and prefixes. */
function acls(topic: string, count: number): readonly AclSpec[] {
  const principal = `User:${user.username}`;
  const extra = Array.from({ length: count - 2 }, (_, at): AclSpec => {
    const write = { operation: "write", resourceType: "topic" } as const;
    if (at % 3 === 0) return { ...write, principal: `User:other-${at}`, resourceName: topic };
    return { ...write, principal, resourceName: `${topic}-${at}`, patternType: at % 3 === 1 ? "literal" : "prefixed" };
  });
  return [
    { principal, operation: "all", resourceType: "topic", resourceName: topic },
    { principal, operation: "describe", resourceType: "cluster" },
    ...extra,
  ];
}
