// Finds, in one pass over committed offsets, the groups that have stalled and the stopped groups that
// are losing records.

import { type LogBounds, sinkOffsetMetadata } from "@varve/api";
import type { TopicPositions } from "@varve/coordinators";
import { commandAdvice } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { findingsPerSourceMax, type LocalFinding } from "../health-sources.ts";
import { type StallTracker, stallMs } from "./stall-tracker.ts";

/**
 * A group still counts as stalled after this long without members, so that a consumer which keeps crashing is
 * reported.
 */
const restartMsMax = 30_000;
/** The kinds of health finding about consumer groups, most urgent first. */
const kinds = ["group-stalled", "group-offsets-expiring", "group-records-deleted"] as const;

type Kind = (typeof kinds)[number];
/** The start and end offsets of a topic's logs, by partition number. Null stands for unknown ones. */
type TopicBounds = readonly (LogBounds | null)[];
/** Builds a finding's text. It runs when health is requested, so that a countdown in the text is current. */
type Describe = () => Pick<LocalFinding, "what" | "next">;

export class GroupFindings {
  readonly #clock: Clock;
  readonly #stalls: StallTracker;
  /** The health findings of this check of the groups, by kind, with at most one per group and topic. */
  readonly #found = new Map(kinds.map((kind) => [kind, new Map<TopicPositions, Describe>()]));
  /**
   * The wall time of this check of the groups. From then until `#dueMs`, the same offsets and log bounds give the
   * same findings.
   */
  readonly #startMs: number;
  #dueMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, stalls: StallTracker) {
    this.#clock = clock;
    this.#stalls = stalls;
    this.#startMs = clock.wallMs();
  }

  /** Merges the health findings of several checks of consumer groups, most urgent first. */
  static merge(passes: readonly GroupFindings[]): LocalFinding[] {
    return kinds.flatMap((kind) =>
      passes
        .flatMap((pass) => [...pass.#found.get(kind)!])
        .map(([{ groupId, topicName }, describe]): LocalFinding => {
          const resources = [{ type: "group", name: groupId } as const, { type: "topic", name: topicName } as const];
          return { kind, severity: "warning", ...describe(), resources };
        }),
    );
  }

  /** Whether these health findings may be out of date just because time has passed. */
  get isOutdated(): boolean {
    const nowMs = this.#clock.wallMs();
    return nowMs >= this.#dueMs || nowMs < this.#startMs;
  }

  observe(positions: TopicPositions, bounds: TopicBounds): void {
    const idleMs = Math.max(0, this.#startMs - positions.subscribedUntilMs);
    if (idleMs <= restartMsMax) {
      this.#dueMs = this.#startMs;
      if (!positions.isRestoring) this.#checkProgress(positions, bounds, idleMs);
    }
    if (Number.isFinite(positions.subscribedUntilMs) && !positions.isIndispensable)
      this.#checkStopped(positions, bounds);
  }

  #checkProgress(positions: TopicPositions, byPartition: TopicBounds, idleMs: number): void {
    const waitedMs = this.#stalls.track(positions);
    positions.forEach((partition, offset, _commitTimeMs, metadata) => {
      const bounds = byPartition[partition];
      // Records behind an open transaction are not waiting for the group.
      if (bounds?.stableEnd === undefined || Math.max(offset, bounds.logStart) >= bounds.stableEnd) return;
      const stalledMs = waitedMs(partition, offset) - idleMs;
      if (stalledMs >= stallMs)
        this.#addStalled(positions, partition, offset, stalledMs, metadata === sinkOffsetMetadata);
    });
  }

  #checkStopped(positions: TopicPositions, byPartition: TopicBounds): void {
    const { subscribedUntilMs, retentionMs } = positions;
    const unread = { oldestCommitMs: Number.POSITIVE_INFINITY, isDeleted: false };
    positions.forEach((partition, offset, commitTimeMs) => {
      const bounds = byPartition[partition];
      if (!bounds || offset >= bounds.highWatermark) return;
      if (bounds.logStart < bounds.highWatermark) unread.oldestCommitMs = Math.min(unread.oldestCommitMs, commitTimeMs);
      if (offset >= bounds.logStart || unread.isDeleted) return;
      unread.isDeleted = true;
      this.#addDeleted(positions, partition, offset, bounds.logStart);
    });
    if (!Number.isFinite(retentionMs)) return;
    const expiresAtMs = Math.max(subscribedUntilMs, unread.oldestCommitMs) + retentionMs;
    const warnsAtMs = expiresAtMs - retentionMs / 2;
    if (warnsAtMs <= this.#startMs) this.#addExpiring(positions, expiresAtMs);
    else this.#dueMs = Math.min(this.#dueMs, warnsAtMs);
  }

  #addStalled(positions: TopicPositions, partition: number, offset: number, stalledMs: number, isSink: boolean): void {
    const { groupId, topicName } = positions;
    this.#add("group-stalled", positions, () => {
      const where = `${topicName}-${partition} offset ${offset}`;
      const flags = ["--topic", topicName, "--partition", `${partition}`, "--to", `@${offset + 1}`];
      const remedy = isSink
        ? `it is a sink, so ${commandAdvice("group desc", groupId)} shows its error, and how to skip a record`
        : `to skip the record, stop the members and run ${commandAdvice("group seek", groupId, ...flags)}`;
      return {
        what: `group ${groupId} has made no progress at ${where} for ${Math.floor(stalledMs / 1_000)} s, although records are waiting`,
        next: this.#stalls.hasMoved(groupId)
          ? "the group is working through the backlog of another partition, so this one may only wait its turn; if it stays behind, look for a failing or stuck handler"
          : `unless it is paused, look for a failing, stuck or crashing handler; ${remedy}`,
      };
    });
  }

  #addDeleted(positions: TopicPositions, partition: number, offset: number, logStart: number): void {
    const { groupId, topicName } = positions;
    this.#add("group-records-deleted", positions, () => ({
      what: `group ${groupId} is not reading ${topicName}-${partition}, whose unread offsets ${offset} to ${logStart - 1} were deleted`,
      next: stoppedAdvice(positions),
    }));
  }

  #addExpiring(positions: TopicPositions, expiresAtMs: number): void {
    const { groupId, topicName } = positions;
    this.#add("group-offsets-expiring", positions, () => {
      const minutes = Math.max(0, Math.floor((expiresAtMs - this.#clock.wallMs()) / 60_000));
      const when = `${minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h`} (offsets.retention.minutes)`;
      const what = `group ${groupId} has unread records in ${topicName} and no member that reads it; its offsets expire in ${when}`;
      return { what, next: stoppedAdvice(positions) };
    });
  }

  #add(kind: Kind, positions: TopicPositions, describe: Describe): void {
    const ofKind = this.#found.get(kind)!;
    if (ofKind.size < findingsPerSourceMax && !ofKind.has(positions)) ofKind.set(positions, describe);
  }
}

function stoppedAdvice({ groupId, topicName }: TopicPositions): string {
  return `start a member, or if the group is done with the topic, run ${commandAdvice("group rm", groupId, "--topic", topicName)}`;
}
