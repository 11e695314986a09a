// `varve cert node`: issues or renews the certificate with which a node serves clients and peers.

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { parseNodeId } from "../../parsing/ids.ts";
import { authorityFiles, nodeFiles, rejectExisting, writeCertificate } from "./directory.ts";
import type { IssueFlags, nodeFlags } from "./flags.ts";
import { parseHosts } from "./hosts.ts";
import { describeCertificate, readCertificates } from "./inspect.ts";
import { printWritten } from "./print.ts";

export async function run(invocation: Invocation<IssueFlags & typeof nodeFlags>): Promise<number> {
  const { args, flags, signal } = invocation;
  const nodeId = parseNodeId(args[0]!);
  if (nodeId >= 2 ** 31) throw new UsageError([`a node id is at most ${2 ** 31 - 1}`]);
  if (flags["cluster-id"] !== undefined && !/^[\w.-]+$/.test(flags["cluster-id"]))
    throw new UsageError(["--cluster-id must be the cluster.id, of letters, digits, dots, dashes and underscores"]);
  const files = nodeFiles(flags.dir, nodeId);
  if (!flags.force) rejectExisting(files, "--force renews it. A running node reloads the files.");
  // A corrupt certificate is replaced like a missing one.
  const [current] = existsSync(files.certFile) ? await readCertificates(files.certFile, signal).catch(() => []) : [];
  const previous = current && describeCertificate(current);
  const hosts = parseHosts(flags.host.length > 0 ? flags.host : (previous?.hosts ?? []));
  if (hosts.length === 0) throw new UsageError(["give --host for each name or IP address that clients connect to"]);
  const clusterId = flags["cluster-id"] ?? previous?.clusterId ?? undefined;

  const written = await writeCertificate(flags.dir, { kind: "node", nodeId, hosts, clusterId }, flags.days, signal);
  const settings = {
    "tls.cert.file": resolve(files.certFile),
    "tls.key.file": resolve(files.keyFile),
    "tls.ca.file": resolve(authorityFiles(flags.dir).certFile),
  };
  printWritten(invocation, written, { nodeId, hosts, clusterId: clusterId ?? null, settings }, [
    `Settings for node ${nodeId} at ${hosts.join(", ")}${clusterId === undefined ? "" : ` in cluster ${clusterId}`}:`,
    ...Object.entries(settings).map(([key, path]) => `  ${key}: ${yamlValue(path)}`),
  ]);
  return 0;
}

function yamlValue(path: string): string {
  return path.includes(": ") || path.includes(" #") ? JSON.stringify(path) : path;
}
