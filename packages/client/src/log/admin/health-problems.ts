// Describes a cluster's health problems and warnings, with advice for each.

import type { AffectedPartitions, ClusterHealth, HealthFinding } from "@varve/api";

export interface HealthProblem {
  /** What is wrong, as text for an operator. */
  readonly what: string;
  /** What the operator should do about the problem. */
  readonly next: string;
}

/** Maximum number of partitions listed per problem. */
const namedMax = 5;

/** Lists a cluster's problems with advice: the faults of nodes first, and then their effects by severity. Empty for a healthy cluster. */
export function healthProblems(health: ClusterHealth): readonly HealthProblem[] {
  const { controllerId, controllers, brokers, leaderless, belowMinInSync, underReplicated } = health;
  // A broker that is cut off cannot tell which nodes are down.
  if (health.view?.isCutOff) return findingsOf(health, "problem");
  const { causes = [], others = [] } = Object.groupBy(health.findings ?? [], ({ kind }) =>
    kind.startsWith("node-") ? "causes" : "others",
  );
  const problems = [...findingsOf({ findings: causes }, "problem")];
  const add = (what: string, next: string) => problems.push({ what, next });
  const unreachable = controllers.filter(({ isUp }) => !isUp);
  if (controllerId === undefined)
    add(
      "no controller is active: metadata changes and leader elections are blocked",
      2 * unreachable.length >= controllers.length
        ? "start controllers until a majority is up"
        : "a majority of the controllers is running; if this lasts, check their disks, and the links between them",
    );
  if (unreachable.length > 0)
    add(
      `${named("controller", unreachable)} down`,
      `${adviceIfExplained(health, unreachable) ?? `start ${unreachable.length === 1 ? "it" : "them"}`}; metadata changes need a majority of the controllers`,
    );
  const fenced = brokers.filter(({ isFenced }) => isFenced);
  if (fenced.length > 0)
    add(
      `${named("broker", fenced)} down`,
      adviceIfExplained(health, fenced) ??
        (fenced.length === 1
          ? "start it; its log says why it stopped. If it is running, check its link to the active controller"
          : "start them; their logs say why they stopped. If they are running, check their links to the active controller"),
    );
  if (leaderless.count > 0)
    add(
      `${partitions(leaderless)} no leader: reads and writes fail`,
      "start the brokers that hold them, or accept data loss with `varve partition elect --unclean`; if none of a partition's brokers is up, first `varve partition move` it to a live one",
    );
  if (belowMinInSync.count > 0)
    add(
      `${partitions(belowMinInSync)} too few replicas in sync for writes`,
      `${fenced.length > 0 ? "start" : "check the disks and links of"} the brokers that hold the other replicas; writes wait until they are in sync, and after a change of leader so do reads of the last records`,
    );
  problems.push(...findingsOf({ findings: others }, "problem"));
  if (underReplicated.count > 0)
    add(
      `${partitions(underReplicated)} replicas that are not in sync`,
      brokers.some(({ demotedFor }) => demotedFor !== undefined)
        ? "they rejoin automatically once their brokers are up, have disk space and are no longer demoted"
        : "they catch up automatically once their brokers are up and have disk space",
    );
  return problems;
}

/** Lists what needs attention in a cluster, but leaves it healthy. */
export function healthWarnings(health: ClusterHealth): readonly HealthProblem[] {
  return findingsOf(health, "warning");
}

/**
 * Returns what an operator should do if the health report explains why one of `nodes` counts as down, by a cause
 * other than a stopped process.
 */
function adviceIfExplained(
  { findings = [] }: ClusterHealth,
  nodes: readonly { readonly id: number }[],
): string | undefined {
  const explains = ({ kind, severity }: HealthFinding) =>
    kind === "broker-waiting" || (severity === "problem" && (kind === "node-silent" || kind === "node-link"));
  const ids = nodes.map(({ id }) => id).filter((id) => findings.some((one) => one.brokerId === id && explains(one)));
  if (ids.length === 0) return undefined;
  if (nodes.length === 1) return "it may be running, so see the finding about it, and start it only if it has stopped";
  const subject = `${ids.length === 1 ? "node" : "nodes"} ${ids.join(", ")}`;
  return `${subject} may be running, so see the findings, and start only the nodes that have stopped`;
}

function findingsOf(
  { findings = [] }: Pick<ClusterHealth, "findings">,
  severity: HealthFinding["severity"],
): readonly HealthProblem[] {
  return findings
    .filter((finding) => finding.severity === severity)
    .map(({ what, next, clientError }) => ({ what: clientError ? `${what}: ${clientError}` : what, next }));
}

function named(noun: string, nodes: readonly { readonly id: number }[]): string {
  const ids = nodes.map(({ id }) => id).join(", ");
  return nodes.length === 1 ? `${noun} ${ids} is` : `${noun}s ${ids} are`;
}

function partitions({ count, first }: AffectedPartitions): string {
  const names = first.slice(0, namedMax).map(({ topicName, id }) => `${topicName}-${id.partition}`);
  const list = `${names.join(", ")}${count > names.length ? ", …" : ""}`;
  return count === 1 ? `1 partition (${list}) has` : `${count} partitions (${list}) have`;
}
