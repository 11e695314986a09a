// What the parts of one running mirror share.

import type { MirrorChange, MirrorSource, Outcome, SchemaImportApi, SourceCluster } from "@varve/api";
import type { MirrorHost } from "@varve/broker";
import { ClusterError, type MirrorConfig } from "@varve/model";
import type { Hashing, HttpPost, Ports, TcpNetwork } from "@varve/runtime";

export interface MirrorPorts
  extends Pick<Ports, "clock" | "compression" | "entropy" | "logger" | "metrics" | "network"> {
  readonly tcp: TcpNetwork;
  readonly hashing: Hashing;
  /** Sends the HTTP requests for OAuth tokens. If undefined, OAuth logins to the source fail. */
  readonly post?: HttpPost | undefined;
  /** Loads this cluster's schema registry, with all permissions. */
  readonly loadSchemas: () => Promise<SchemaImportApi>;
}

/**
 * The settings, source connection and broker services that the parts of one running mirror share. A
 * new context is created when the mirror's settings change, or a failover to this cluster begins.
 */
export interface MirrorContext {
  readonly host: MirrorHost;
  readonly ports: MirrorPorts;
  readonly mirror: MirrorConfig;
  readonly source: MirrorSource;
  readonly signal: AbortSignal;
}

const noChange = {
  config: new Map<string, string>(),
  sourceProducerId: 0,
  deletions: [],
  copied: [],
  topics: [],
  pauses: [],
  renewals: [],
  movedGroups: [],
  tornRanges: [],
  notes: [],
  action: undefined,
  promotion: "",
  validateOnly: false,
} as const;

/**
 * Sends a change of the mirror to the controller. Resolves once this broker has applied the change.
 * @throws {ClusterError}
 */
export function alterMirror(
  { host, mirror, signal }: MirrorContext,
  parts: Partial<MirrorChange>,
): Promise<readonly Outcome<void>[]> {
  const { name, id: mirrorId, revision } = mirror;
  return host.alterMirror({ ...noChange, name, mirrorId, revision, ...parts }, signal);
}

/**
 * Reads the source cluster's id and topics.
 * @throws {ClusterError} also if another cluster has taken the source's address.
 */
export async function describeSource({ source, mirror, signal }: MirrorContext): Promise<SourceCluster> {
  const cluster = await source.describe(signal);
  const expected = mirror["source.cluster.id"];
  if (cluster.clusterId === expected) return cluster;
  throw new ClusterError(
    "INCONSISTENT_CLUSTER_ID",
    `${mirror.from} is now cluster ${cluster.clusterId}, not ${expected}; promote this mirror with --force to keep its records, or mirror the new cluster into an empty one`,
  );
}

/**
 * Splits items into consecutive groups whose weights add up to at most `weightMax`. A heavier item
 * is a group by itself.
 */
export function slices<Item>(items: Iterable<Item>, weightMax: number, weigh = (_: Item): number => 1): Item[][] {
  const all: Item[][] = [];
  let weight = Number.POSITIVE_INFINITY;
  for (const item of items) {
    weight += weigh(item);
    if (weight > weightMax) {
      all.push([]);
      weight = weigh(item);
    }
    all.at(-1)!.push(item);
  }
  return all;
}

/** Returns the first `countMax` lines, followed by a line that counts the omitted rest. */
export function abridge(lines: readonly string[], countMax: number): string[] {
  return [...lines.slice(0, countMax), ...(lines.length > countMax ? [`${lines.length - countMax} more`] : [])];
}
