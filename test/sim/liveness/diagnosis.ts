// Compares what health says about the nodes with the fault that was injected.

import type { ClusterHealth } from "@varve/api";
import type { NodeId } from "@varve/model";

interface Blame {
  /** The kind of a finding, or "down" for a fenced broker. */
  readonly kind: string;
  readonly brokerId: NodeId;
  readonly what: string;
}

function blamesOf({ findings = [], brokers }: ClusterHealth): readonly Blame[] {
  return [
    ...findings.filter(({ kind }) => kind.startsWith("node-") || kind === "address-unreachable"),
    ...brokers.flatMap(({ id, isFenced }) => (isFenced ? { kind: "down", brokerId: id, what: "it is fenced" } : [])),
  ];
}

/**
 * @param suspects the nodes that health may name: the sick one, or both ends of a cut link.
 * @param kinds as in `Target.findings`.
 */
export function whyMisdiagnosed(
  health: ClusterHealth,
  suspects: readonly NodeId[] = [],
  kinds: readonly string[] = [],
): string | undefined {
  const blames = blamesOf(health);
  const wrong = blames.find(({ brokerId }) => !suspects.includes(brokerId));
  if (wrong !== undefined) return `health blames the healthy node ${wrong.brokerId} with ${wrong.kind}: ${wrong.what}`;
  if (kinds.length === 0 || blames.some(({ kind }) => kinds.includes(kind))) return undefined;
  const found = blames.map(({ kind, what }) => `${kind} (${what})`).join(", ");
  return `health reports ${found || "no node"} instead of ${kinds.join(" or ")}`;
}
