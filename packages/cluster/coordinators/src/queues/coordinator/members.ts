// The members of a shard's groups. Soft state: only heartbeats keep it, and no job depends on it.

import type { QueueConfig, QueueMember } from "@varve/api";
import { ClusterError, invariant } from "@varve/model";
import { queueMemberBytesMax, queueSessionTimeoutMs } from "../limits.ts";
import type { WorkerOptions } from "./worker-options.ts";

interface Session {
  readonly member: QueueMember;
  readonly settings: QueueConfig | undefined;
  readonly bytes: number;
  readonly deadlineMs: number;
}

const sessionOverheadBytes = 512;
const nameOverheadBytes = 32;

/**
 * The live members of one queue coordinator's groups. A member is added by its first heartbeat, and
 * removed when it leaves or its session times out.
 */
export class Members {
  readonly #groups = new Map<string, Map<string, Session>>();
  /**
   * The estimated memory of all sessions. Invariant: it is their sum, or heartbeats could exceed the
   * memory limit.
   */
  #bytes = 0;

  groupIds(): Iterable<string> {
    return this.#groups.keys();
  }

  has(groupId: string): boolean {
    return this.#groups.has(groupId);
  }

  of(groupId: string): QueueMember[] {
    return [...(this.#groups.get(groupId)?.values() ?? [])].map(({ member }) => member);
  }

  /** The group's members whose heartbeats have stated which queue settings they want. */
  optionsOf(groupId: string): WorkerOptions[] {
    const sessions = [...(this.#groups.get(groupId)?.values() ?? [])];
    return sessions.flatMap(({ member, settings }) => (settings === undefined ? [] : { ...member, settings }));
  }

  /**
   * Adds a member to its group or extends its session, on a heartbeat.
   * @throws {ClusterError} GROUP_MAX_SIZE_REACHED if the coordinator's memory for members is used up.
   */
  renew(groupId: string, member: QueueMember, nowMs: number, settings?: QueueConfig): void {
    const texts = [groupId, member.memberId, member.clientId, member.clientHost, ...member.topicNames];
    for (const setting of settings ?? []) texts.push(...setting);
    const bytes = texts.reduce((sum, text) => sum + nameOverheadBytes + text.length, sessionOverheadBytes);
    const sessions = this.#groups.get(groupId) ?? new Map<string, Session>();
    const total = this.#bytes + bytes - (sessions.get(member.memberId)?.bytes ?? 0);
    if (total > queueMemberBytesMax)
      throw new ClusterError("GROUP_MAX_SIZE_REACHED", `the coordinator of ${groupId} has too many members`);
    this.#bytes = total;
    this.#groups.set(
      groupId,
      sessions.set(member.memberId, { member, settings, bytes, deadlineMs: nowMs + queueSessionTimeoutMs }),
    );
  }

  remove(groupId: string, memberId: string): void {
    const sessions = this.#groups.get(groupId);
    this.#bytes -= sessions?.get(memberId)?.bytes ?? 0;
    invariant(this.#bytes >= 0, "a queue member's memory was freed twice");
    sessions?.delete(memberId);
    if (sessions?.size === 0) this.#groups.delete(groupId);
  }

  expire(nowMs: number): void {
    for (const [groupId, sessions] of this.#groups) {
      for (const [memberId, { deadlineMs }] of sessions) if (deadlineMs <= nowMs) this.remove(groupId, memberId);
    }
  }
}
