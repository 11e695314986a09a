// Describes a plan and its progress for a person.

import type { BalancePreview, BalanceStatus } from "@varve/client";
import { age } from "../../terminal/age.ts";
import { counted, grouped, printable, sized, table } from "../../terminal/table.ts";

const listedChangesMax = 10;
/** How long a rebalancing plan must make no progress before its status says so. Shorter stalls are usual. */
const stalledMsMin = 10_000;

export function previewText({ moves, bytes, leaderChanges, brokers, changes }: BalancePreview): string {
  const change = (before: string, after: string) => (before === after ? before : `${before} → ${after}`);
  const loads = brokers.map(({ brokerId, before, after }) => [
    brokerId,
    change(grouped(before.replicas), grouped(after.replicas)),
    change(grouped(before.leaders), grouped(after.leaders)),
    change(sized(before.bytes), sized(after.bytes)),
  ]);
  const listed = changes
    .slice(0, listedChangesMax)
    .map((one) => [`${one.topic}-${one.partition}`, change(one.before.join(), one.after.join()), sized(one.bytes)]);
  const more = changes.length > listed.length ? "\n… and more; --format json lists up to 1,000" : "";
  return [
    table(["NODE", "REPLICAS", "LEADERS", "SIZE"], loads),
    ...(listed.length === 0 ? [] : [`${table(["PARTITION", "REPLICAS", "SIZE"], listed)}${more}`]),
    `${counted(moves, "replica")} (${sized(bytes)}) to copy, and ${counted(leaderChanges, "preferred leader")} to change`,
  ].join("\n\n");
}

/**
 * Describes a rebalancing plan's progress in one line, such as `balance running: 12 of 60 replicas, 1.20 GB of
 * 6.00 GB, at most 50.0 MB/s; waiting: broker 3 is down`
 */
export function statusText(status: BalanceStatus): string {
  const { goal, state, isAutomatic, leaving, throttleBytesPerSecond: rate, obstacles, stalledMs } = status;
  const what = goal === "decommission" ? `decommission of node ${leaving.join(", ")}` : "balance";
  const moves = `${grouped(status.movesDone)} of ${counted(status.movesTotal, "replica")}`;
  const limit = state === "running" && rate > 0 ? `, at most ${sized(rate)}/s` : "";
  return [
    `${isAutomatic ? "automatic " : ""}${what} ${state}: ${moves}, ${sized(status.bytesDone)} of ${sized(status.bytesTotal)}${limit}`,
    ...(stalledMs < stalledMsMin ? [] : [`no progress for ${age(stalledMs)}`]),
    ...(obstacles.length === 0 ? [] : [`waiting: ${printable(obstacles.join(", "))}`]),
  ].join("; ");
}
