// A caller's permission to write records to one topic. No broker checks it for the node's client.

import type { ProducerRecord, RecordField } from "@varve/client";
import { ClusterError, type Failure, messageHeaders, queueHeaders } from "@varve/model";
import type { TimeSlicer } from "@varve/runtime";
import type { Permissions } from "@varve/security";
import type { Routes } from "../subjects/routes.ts";
import type { GatewayRecord } from "./gateway-record.ts";
import { checkHeader, checkReplySubject, protocolOfTopic, subjectOfField } from "./header-access.ts";
import { RecordError } from "./record-error.ts";

type Header = readonly [name: string, value: RecordField];

export class WriteAccess {
  readonly #permissions: Permissions;
  readonly #topic: string;
  readonly #routes: Routes;

  constructor(permissions: Permissions, topic: string, routes: Routes) {
    this.#permissions = permissions;
    this.#topic = topic;
    this.#routes = routes;
  }

  /** Whether the caller may write only some keys, so that each record needs a check. */
  get isLimited(): boolean {
    return !this.#permissions.allows("write", { type: "topic", name: this.#topic });
  }

  /**
   * Call this before looking the topic up, which would reveal whether it exists.
   * @throws {ClusterError} if the caller may write no key of the topic, or is denied `describe`, without which no
   * client finds the leaders.
   */
  requireTopic(): void {
    const denial =
      this.#permissions.checkKeyPrefix("write", this.#topic, "", "") ??
      this.#permissions.checkNotDenied("describe", { type: "topic", name: this.#topic });
    if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
  }

  /**
   * Checks each record's key and headers against the caller's ACLs.
   * @throws {RecordError} for the first that is denied.
   */
  async requireEach(
    records: readonly GatewayRecord[],
    retentionMs: number,
    nowMs: number,
    slicer: TimeSlicer,
  ): Promise<void> {
    for (const [index, record] of records.entries()) {
      const denial = this.#checkKey(record) ?? this.#checkHeaders(record, retentionMs, nowMs);
      if (denial !== undefined) throw new RecordError(denial.code, index, denial.message);
      if (slicer.shouldYield) await slicer.yieldNow();
    }
  }

  /** Checks the next `count` records again, since the permission may have been revoked during a wait. */
  recheck(records: readonly ProducerRecord[], from: number, count: number): Failure | undefined {
    if (this.#permissions.allowsKey("write", this.#topic, undefined, "")) return undefined;
    for (const record of records.slice(from, from + count)) {
      const denial = this.#checkKey(record);
      if (denial !== undefined) return denial;
    }
    return undefined;
  }

  #checkKey({ key }: ProducerRecord): Failure | undefined {
    return this.#permissions.checkKey("write", this.#topic, subjectOfField(key), "");
  }

  #checkHeaders(record: GatewayRecord, retentionMs: number, nowMs: number): Failure | undefined {
    const writtenMs = Math.min(nowMs, record.timestamp ?? nowMs);
    const write = { permissions: this.#permissions, clientId: "", topic: this.#topic, retentionMs, writtenMs };
    for (const [name, value] of headersOf(record, nowMs)) {
      const denial = name === messageHeaders.replyTo ? this.#checkReply(value) : checkHeader(write, name, value);
      if (denial !== undefined) return denial;
    }
    return undefined;
  }

  #checkReply(value: RecordField): Failure | undefined {
    const route = this.#routes.route(protocolOfTopic(this.#topic), subjectOfField(value) ?? "");
    return checkReplySubject(this.#permissions, "", route);
  }
}

/**
 * Returns the headers whose ACLs must be checked: the record's own, and those derived from its delay, job id and
 * priority.
 */
function headersOf({ headers = [], delayMs, job }: GatewayRecord, nowMs: number): Header[] {
  const all: Header[] = Array.isArray(headers) ? [...headers] : Object.entries(headers);
  const dueMs = delayMs === undefined ? job?.deliverAt : nowMs + delayMs;
  if (dueMs !== undefined) all.push([queueHeaders.deliverAt, String(dueMs)]);
  if (job?.jobId !== undefined) all.push([queueHeaders.jobId, job.jobId]);
  if (job?.priority !== undefined) all.push([queueHeaders.priority, String(job.priority)]);
  return all;
}
