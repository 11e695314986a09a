// Delivers committed entries, snapshots and leadership changes to the listener in order, yielding
// so that a long log does not block the event loop.

import type { NodeId } from "@varve/model";
import type { Entry, Ready, Snapshot } from "@varve/raft";
import { type Clock, stepBudgetMs, turn } from "@varve/runtime";
import type { Leadership, LogEntry, MetadataLogListener } from "../metadata-log.ts";

/** Approximate payload bytes per listener call. The time budget is checked between calls. */
const callBytesMax = 65_536;

const noPayload = new Uint8Array();

export class Delivery {
  private readonly clock: Clock;
  private readonly listener: MetadataLogListener;
  private isInstalling = false;
  private isClosed = false;
  private lastNotified: Leadership | undefined;
  /** A leadership change deferred until the snapshot is installed. */
  private deferred: Leadership | undefined;

  constructor(clock: Clock, listener: MetadataLogListener) {
    this.clock = clock;
    this.listener = listener;
  }

  async install({ index, term, parts }: Snapshot): Promise<void> {
    if (this.isClosed) return;
    this.isInstalling = true;
    await this.listener.snapshot({ index, term, parts });
    this.isInstalling = false;
    if (this.deferred !== undefined) this.leadership(this.deferred);
  }

  /** Delivers committed entries to the listener. Resolves once all are delivered, or on close. */
  async commit(entries: Ready["committed"]): Promise<void> {
    let stepEndMs = this.clock.monotonicMs() + stepBudgetMs;
    for (let at = 0; at < entries.length && !this.isClosed;) {
      const call: LogEntry[] = [];
      for (let bytes = 0; at < entries.length && bytes < callBytesMax; at += 1) {
        const entry = asLogEntry(entries[at]!);
        if (call.length > 0 && this.needsPreparing(entry)) break;
        call.push(entry);
        bytes += entry.payload.length;
      }
      if (this.needsPreparing(call[0]!)) await this.listener.prepare?.(call[0]!);
      if (this.isClosed) return;
      this.listener.committed(call);
      if (at === entries.length || this.clock.monotonicMs() < stepEndMs) continue;
      await turn(this.clock);
      stepEndMs = this.clock.monotonicMs() + stepBudgetMs;
    }
  }

  leadership(leadership: Leadership): void {
    if (this.isClosed) return;
    this.deferred = this.isInstalling ? leadership : undefined;
    if (this.isInstalling || isSame(this.lastNotified, leadership)) return;
    this.lastNotified = leadership;
    this.listener.leadership(leadership);
  }

  close(): void {
    this.isClosed = true;
  }

  private needsPreparing(entry: LogEntry): boolean {
    return entry.payload.length >= callBytesMax || this.listener.isSlow?.(entry) === true;
  }
}

function asLogEntry({ index, term, content }: Entry): LogEntry {
  return { index, term, payload: content.kind === "payload" ? content.bytes : noPayload };
}

function isSame(one: Leadership | undefined, other: Leadership): boolean {
  if (one === undefined || one.kind === "stopped" || other.kind === "stopped") return one?.kind === other.kind;
  return one.term === other.term && leaderOf(one) === leaderOf(other);
}

function leaderOf(leadership: Exclude<Leadership, { readonly kind: "stopped" }>): NodeId | "itself" | undefined {
  return leadership.kind === "leader" ? "itself" : leadership.leader;
}
