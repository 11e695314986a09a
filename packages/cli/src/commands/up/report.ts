// The report that `varve up` prints once the cluster is up: addresses and commands to try.

import type { LocalSecurity, Supervisor } from "@varve/local-cluster";
import {
  addressOf,
  adminFlags,
  bootstrapOf,
  gatewayUrlOf,
  kafkaBootstrapOf,
  killCommand,
  type LocalLayout,
  protocolAddressesOf,
  remoteDirectory,
} from "@varve/local-cluster";
import { type NodeId, type ProtocolName, protocolNames, protocols } from "@varve/model";
import { usualShell } from "@varve/runtime/node";
import { connectionFlags } from "../../definition/flag-tables.ts";
import { remarkedCommand, sampleLinesCommand } from "../../terminal/shell-examples.ts";
import { shellWord } from "../../terminal/shell-word.ts";
import { clientSettings } from "./client-settings.ts";
import { hasDefaultProfile } from "./local-profile.ts";

export interface NodeReport {
  readonly nodeId: NodeId;
  readonly roles: readonly string[];
  /** The node's process id. Null when the node is not serving. */
  readonly pid: number | null;
  /** The node's address for Varve clients. Null for a controller-only node. */
  readonly address: string | null;
  /** The node's address for Kafka clients. Null if it has no Kafka listener. */
  readonly kafkaAddress: string | null;
  /** The URL of the node's HTTP API. Null if it serves none. */
  readonly gatewayUrl: string | null;
  readonly httpAddress: string;
}

export interface ClusterReport {
  readonly clusterId: string;
  readonly folder: string;
  readonly bootstrap: string;
  /** The `bootstrap.servers` for Kafka clients. Null with `--kafka-port off`. */
  readonly kafkaBootstrap: string | null;
  /** The HTTP API and console of a node that is up. Null with `--gateway-port off`. */
  readonly gatewayUrl: string | null;
  /** For each protocol of `--enable`, the address of each broker. */
  readonly protocolAddresses: { readonly [Name in ProtocolName]?: readonly string[] };
  /** The routes from message subjects to topics, as given by `--route`. */
  readonly routes: readonly string[];
  /** With `--tiered`, the directory that stands in for an object store's bucket. */
  readonly remoteDirectory?: string;
  readonly nodes: readonly NodeReport[];
  /** How clients log in, if the cluster is secure. It holds paths, but no secrets. */
  readonly security?: LocalSecurity;
}

export function reportOf(folder: string, layout: LocalLayout, supervisor: Supervisor): ClusterReport {
  const nodes = layout.nodes.map(({ nodeId, roles, ports }, at) => ({
    nodeId,
    roles,
    pid: supervisor.stateOf(nodeId).kind === "serving" ? supervisor.pidOf(nodeId)! : null,
    address: ports.client === undefined ? null : addressOf(ports.client),
    kafkaAddress: ports.kafka === undefined ? null : addressOf(ports.kafka),
    gatewayUrl: gatewayUrlOf(layout, layout.nodes[at]!) ?? null,
    httpAddress: addressOf(ports.http),
  }));
  const gatewayUrl = nodes.find(({ pid }) => pid !== null)?.gatewayUrl ?? null;
  return {
    clusterId: layout.clusterId,
    folder,
    bootstrap: bootstrapOf(layout),
    kafkaBootstrap: kafkaBootstrapOf(layout) ?? null,
    gatewayUrl,
    protocolAddresses: protocolAddressesOf(layout),
    routes: layout.routes ?? [],
    ...(layout.isTiered && { remoteDirectory: remoteDirectory(folder) }),
    nodes,
  };
}

/** The flags, each after a space, with which a printed command reaches the cluster. */
export function reachingFlags(
  { bootstrap, security }: { readonly bootstrap: string; readonly security?: LocalSecurity | undefined },
  environment: ReadonlyMap<string, string>,
): string {
  const address = ` --bootstrap ${bootstrap.split(",")[0]}`;
  if (security === undefined) {
    const isDefault =
      bootstrap.split(",").includes(connectionFlags.bootstrap.default) && !hasDefaultProfile(environment);
    return isDefault ? "" : address;
  }
  if (security.profile === null) return `${address} ${adminFlags(security).map(shellWord).join(" ")}`;
  return ` --profile ${security.profile}${environment.has("VARVE_BOOTSTRAP") ? address : ""}`;
}

export function reportText(report: ClusterReport, environment: ReadonlyMap<string, string>, footer: string): string {
  const { folder, bootstrap, kafkaBootstrap, gatewayUrl, nodes, security, remoteDirectory: remote } = report;
  const up = nodes.filter(({ pid }) => pid !== null);
  const to = reachingFlags(report, environment);
  const lines = [
    `\n${up.length === nodes.length ? up.length : `${up.length} of ${nodes.length}`} ${nodes.length === 1 ? "node is" : "nodes are"} up at ${bootstrap}, data in ${folder}`,
    ...(kafkaBootstrap === null ? [] : [`Kafka clients connect to ${kafkaBootstrap}`]),
    ...protocolLines(report, to),
    ...(remote === undefined ? [] : [`Topics with remote.storage.enable=true upload their segments to ${remote}`]),
    ...(gatewayUrl === null ? [] : [`The console and the HTTP API are at ${gatewayUrl}`]),
    "",
    `  varve topic create numbers --partitions 6${to}`,
    `  ${sampleLinesCommand()} | varve produce numbers${to}`,
    `  varve topic desc numbers${to}`,
    ...(gatewayUrl === null ? [] : [`  ${curlExample(gatewayUrl, "numbers", security)}`]),
  ];
  const victim = up.findLast(({ address }) => address !== null);
  if (nodes.length > 1 && victim !== undefined)
    lines.push(
      remarkedCommand(
        "  ",
        killCommand(victim.pid!),
        `node ${victim.nodeId}: its partitions fail over, and it restarts`,
      ),
    );
  if (security !== undefined) lines.push(...securityLines(report, security, to));
  return [...lines, `\n${footer}`].join("\n");
}

function protocolLines(
  { protocolAddresses, routes, gatewayUrl, security }: ClusterReport,
  to: string,
): readonly string[] {
  const lines = protocolNames.flatMap((name) => {
    const { title, webSocket, lacksTls } = protocols[name];
    const addresses = protocolAddresses[name];
    if (addresses === undefined) return [];
    const url = webSocket && gatewayUrl && `${gatewayUrl.replace(/^http/, "ws")}${webSocket.path}`;
    const how = security === undefined ? "" : lacksTls ? ", with a login but without TLS" : ", with TLS and a login";
    const settings = clientSettings(name, addresses, security, to).map((line) => `  ${line}`);
    return [`${title} clients connect to ${addresses.join(",")}${url ? ` or ${url}` : ""}${how}`, ...settings];
  });
  return routes.length === 0 ? lines : [...lines, `Subjects are routed as ${routes.join(", ")}`];
}

/**
 * Builds an example curl command for the HTTP gateway: it produces one record, or on Windows reads the topic. In a
 * secure cluster, curl asks for the password.
 */
export function curlExample(gatewayUrl: string, topic: string, security: LocalSecurity | undefined): string {
  const login = security === undefined ? "" : ` --cacert ${shellWord(security.caFile)} -u ${security.user}`;
  // No quoting of JSON suits both cmd and PowerShell, in which `curl` may also name another command.
  if (usualShell() === "windows") return `curl.exe${login} "${gatewayUrl}/v1/topics/${topic}/records?from=start"`;
  return `curl${login} ${gatewayUrl}/v1/topics/${topic}/records -d '{"key":"c42","value":{"total":19.90}}'`;
}

function securityLines(
  { bootstrap, kafkaBootstrap, gatewayUrl }: ClusterReport,
  security: LocalSecurity,
  to: string,
): readonly string[] {
  const { user, caFile, passwordFile, kcatConfigFile, javaPropertiesFile, profile } = security;
  const read = (path: string) => `readFileSync(${JSON.stringify(path)}, "utf8")`;
  const kafka = [
    "\nkcat and Kafka's Java tools:",
    `  kcat -F ${shellWord(kcatConfigFile)} -L`,
    `  kafka-topics.sh --bootstrap-server ${kafkaBootstrap?.split(",")[0]} --command-config ${shellWord(javaPropertiesFile)} --list`,
  ];
  const browser = [
    "\nA browser warns about the console until it trusts this cluster's CA. Import this file as an authority in",
    "its certificate settings (on macOS and Windows, the system's), and remove it when you are done:",
    `  ${caFile}`,
  ];
  return [
    `\nTLS, logins and ACLs are on. The super user is ${user}, with the password in ${passwordFile}`,
    ...(profile === null ? [] : [`\`varve profile use ${profile}\` makes --profile unnecessary.`]),
    `  varve user add alice --generate${to}`,
    `  varve acl allow alice read,write --topic numbers${to}`,
    ...(gatewayUrl === null ? [] : browser),
    "\nThe SDK:",
    '  import { readFileSync } from "node:fs";',
    '  import { connect } from "@varve/client";',
    `  const varve = await connect("${bootstrap}", {`,
    `    tls: { ca: ${read(caFile)} },`,
    `    auth: { username: "${user}", password: ${read(passwordFile)} },`,
    "  });",
    ...(kafkaBootstrap === null ? [] : kafka),
  ];
}
