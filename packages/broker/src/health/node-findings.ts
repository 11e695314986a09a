// Reports degraded and demoted brokers: the evidence, what the cluster has done, and what is left to
// the operator. Demotions come from the metadata, and the current evidence from the active controller.

import type { DemotionObstacle, HealthFinding, Suspect } from "@varve/api";
import { type BrokerImage, effectiveMinInSync, type MetadataImage } from "@varve/metadata";
import { countNodes, type DemotionCause, type NodeId, nodeOfBroker } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { gather, type LocalFinding, sourceMsMax } from "../health-sources.ts";

const probeMsMax = sourceMsMax - 50;
const diskAdvice = "check the device, its I/O limits, and other programs that use it";

const texts: Readonly<Record<DemotionCause, { kind: string; state: string; advice: string }>> = {
  silent: {
    kind: "node-silent",
    state: "has stopped responding",
    advice: "check whether its process is paused or swapping, and whether its network link is down or flapping",
  },
  stall: { kind: "node-disk", state: "has a stalled disk", advice: `${diskAdvice}, and the limit on open files` },
  link: {
    kind: "node-link",
    state: "has a failing link",
    advice: "check the firewall, routes, DNS and MTU between the cluster listeners of these nodes, in both directions",
  },
  disk: { kind: "node-disk", state: "has a slow disk", advice: diskAdvice },
  cpu: {
    kind: "node-cpu",
    state: "is starved of CPU",
    advice: "check its CPU limit, swapping, and other programs on its machine",
  },
  clock: { kind: "node-clock", state: "has a wrong clock", advice: "fix the time synchronization on its machine" },
  operator: { kind: "node-demoted", state: "was demoted by an operator", advice: "" },
};

const obstacles: Readonly<Record<DemotionObstacle, string>> = {
  disabled: "auto.demotion.enable is false",
  "no-minority": "only a minority can be demoted, and other nodes have faults too or have yet to report",
  inconclusive: "the delay is small, or its load, its distance or a shared cause may explain it",
};

/** @param waitMs the longest wait for the active controller, whose link may be the slow one. */
export async function nodeFindings(
  { clock, link, metadata }: Pick<BrokerContext, "clock" | "link" | "metadata">,
  waitMs: number,
  signal: AbortSignal,
): Promise<readonly HealthFinding[]> {
  const [verdict] = await gather(clock, waitMs, signal, [link], async (_, within) => [
    await link.describeVerdict(within),
  ]);
  const { image } = metadata;
  return [...image.brokers.values()].flatMap((broker) => {
    const suspect = verdict?.suspects.find(({ brokerId, cause }) => brokerId === broker.id && cause in texts);
    if (broker.demotion === undefined) return suspect === undefined ? [] : [suspectFinding(image, suspect)];
    const remainingMs = verdict?.recovering.find(({ brokerId }) => brokerId === broker.id)?.remainingMs;
    return [demotedFinding(image, broker, suspect, remainingMs)];
  });
}

/**
 * Returns a health finding if this broker's disk is stalled. The broker detects that without the controller, whose
 * finding about the same stall (see `nodeFindings`) replaces this one.
 */
export function stallFindings(nodeId: NodeId, stall: string | undefined): readonly LocalFinding[] {
  if (stall === undefined) return [];
  const { kind, state, advice } = texts.stall;
  return [{ kind, severity: "problem", what: `broker ${nodeId} ${state}: ${stall}`, next: advice, resources: [] }];
}

/**
 * Makes a test write to this broker's disk if it is idle, and returns a health warning if the write takes longer
 * than `probeMsMax`. A write that stays pending is later reported as a disk stall, as a hanging group commit is.
 */
export async function idleDiskFindings(
  { nodeId, clock, logs }: Pick<BrokerContext, "nodeId" | "clock" | "logs">,
  signal: AbortSignal,
): Promise<readonly LocalFinding[]> {
  const probe = logs.probeDisk();
  if (probe === undefined) return [];
  const finding: LocalFinding = {
    kind: texts.disk.kind,
    severity: "warning",
    what: `broker ${nodeId} is idle, and a test write to its disk takes over ${probeMsMax} ms`,
    next: `run health again in a few seconds; if this stays, ${diskAdvice}`,
    resources: [],
  };
  const wait = (_: unknown, within: AbortSignal) => untilAborted(probe, within).then(() => []);
  return gather<unknown, LocalFinding>(clock, probeMsMax, signal, [probe], wait, () => [finding]);
}

function suspectFinding(image: MetadataImage, { brokerId, cause, evidence, obstacle }: Suspect): HealthFinding {
  const isInconclusive = obstacle === "inconclusive";
  const { kind, state, advice } = texts[cause];
  const isSmall = countNodes(image.brokers.keys()) < 3;
  const reason = isSmall ? "automatic demotion needs three nodes" : obstacle && obstacles[obstacle];
  const action = reason === undefined ? "It is being demoted" : `It is not demoted, since ${reason}`;
  const isUpToOperator = (isSmall || isInconclusive || obstacle === "disabled") && canDemote(image, brokerId);
  const command = `; \`varve cluster demote ${nodeOfBroker(brokerId)}\` moves its work to the other nodes`;
  const check =
    isInconclusive && cause === "link"
      ? "check the latency, bandwidth and packet loss of its network, and its load"
      : advice;
  return {
    kind,
    severity: isInconclusive ? "warning" : "problem",
    what: `broker ${brokerId} ${isInconclusive ? "delays acks" : state}: ${evidence}. ${action}`,
    next: isUpToOperator ? check + command : check,
    brokerId,
    resources: [],
  };
}

export function canDemote({ brokers }: MetadataImage, brokerId: NodeId): boolean {
  const canTakeOver = ({ id, isFenced, demotion }: BrokerImage) =>
    nodeOfBroker(id) !== nodeOfBroker(brokerId) && !isFenced && demotion === undefined;
  return [...brokers.values()].some(canTakeOver);
}

/**
 * The health finding for a broker that is demoted (kept from leading partitions).
 * @param remainingMs how much longer the broker must stay healthy before its demotion ends, if it is healthy
 * again.
 */
function demotedFinding(
  image: MetadataImage,
  { id, isFenced, demotion }: BrokerImage,
  current: Suspect | undefined,
  remainingMs: number | undefined,
): HealthFinding {
  const suspect = current?.obstacle === undefined ? current : undefined;
  const { cause, evidence } = suspect ?? demotion!;
  const { kind, state, advice } = texts[cause];
  const duties = remainingDuties(image, id);
  const readmit = `\`varve cluster readmit ${nodeOfBroker(id)}\``;
  const finding = { kind, severity: "problem", brokerId: id, resources: [] } as const;
  if (cause === "operator")
    return { ...finding, severity: "warning", what: `broker ${id} ${state}, ${duties}`, next: `${readmit} ends this` };
  if (isFenced && cause !== "silent")
    return {
      ...finding,
      what: `broker ${id} was demoted, and is now fenced. The evidence was: ${evidence}`,
      next: `${advice}; a restart ends the demotion`,
    };
  if (suspect === undefined && remainingMs !== undefined) {
    const outlook = current === undefined ? "looks healthy again" : `no longer stands out (${current.evidence})`;
    return {
      ...finding,
      what: `broker ${id} ${outlook}, but is still demoted, ${duties}. The evidence was: ${evidence}`,
      next: `it is readmitted in ${seconds(remainingMs)}, or at once by ${readmit}; if this recurs, ${advice}`,
    };
  }
  const isManual = demotion!.cause === "operator";
  const end = isManual
    ? `then run ${readmit}`
    : `it is readmitted after ${seconds(demotion!.quietMs)} without the fault`;
  return {
    ...finding,
    what: `broker ${id} ${state}: ${evidence}. It is demoted, ${duties}`,
    next: `${advice}; ${end}`,
  };
}

/** Says which partitions still depend on a demoted broker. */
function remainingDuties({ topics, brokers }: MetadataImage, id: NodeId): string {
  let [seats, led] = [0, 0];
  for (const { partitions, config } of topics.values()) {
    for (const state of partitions.values()) {
      const { replicas, inSyncReplicas, leader } = state;
      const isNeeded = inSyncReplicas.length < effectiveMinInSync(config["min.insync.replicas"], state);
      if (inSyncReplicas.includes(id) || (isNeeded && replicas.includes(id))) seats += 1;
      if (leader === id) led += 1;
    }
  }
  if (seats === 0) return "so it leads no partition and no ack waits for it";
  if (led === 0 && brokers.get(id)?.demotion?.cause === "clock") return "so it leads no partition";
  return `yet ${seats === 1 ? "1 partition needs" : `${seats} partitions need`} it in the ISR, of which it leads ${led}`;
}

function seconds(ms: number): string {
  return `${Math.ceil(ms / 1_000)} s`;
}
