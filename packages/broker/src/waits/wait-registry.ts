// Holds what clients report to be stuck on, in memory only. Clients report to every broker and repeat themselves, so
// each broker knows all waits, and a restarted one learns them again within seconds.

import {
  type ClientWait,
  offersSkip,
  placeOfWait,
  type RecordToSkip,
  type WaitReport,
  waitErrorLengthMax,
  waitExpiryMs,
  waiterKinds,
} from "@varve/api";
import { addCount, ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** The memory for all reports on one broker. */
export const waitBytesMax: number = 4 * 1024 * 1024;
/** The part of it that the clients of one principal may use. */
export const waitBytesPerUserMax: number = waitBytesMax / 4;
const describedWaitsMax = 100;
const reporterIdLengthMax = 64;
const nameLengthMax = 255;
/** Covers a wait's objects, and its share of the report's. */
const overheadBytes = 400;

interface StoredReport {
  readonly user: string | undefined;
  readonly waits: readonly ClientWait[];
  readonly bytes: number;
  readonly receivedMs: number;
  /** The skips that an operator has asked for since this report, by its wait. */
  readonly skips: Map<ClientWait, RecordToSkip>;
}

export class WaitRegistry {
  readonly #clock: Clock;
  /** By principal and reporter id, the least recently received first. */
  readonly #reports = new Map<string, StoredReport>();
  readonly #bytesByUser = new Map<string, number>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Replaces a client's report. Keeps as many of its waits as fit, from the first.
   * @returns the skips that were requested since its previous report.
   */
  report({ reporterId, user, waits: given }: WaitReport): readonly RecordToSkip[] {
    if (reporterId.length > reporterIdLengthMax)
      throw new ClusterError("INVALID_REQUEST", `a reporter id has at most ${reporterIdLengthMax} characters`);
    this.#expire();
    const key = JSON.stringify([user, reporterId]);
    const skips = [...(this.#reports.get(key)?.skips.values() ?? [])];
    this.#remove(key);
    const userFreeBytes = user === undefined ? waitBytesMax : waitBytesPerUserMax - (this.#bytesByUser.get(user) ?? 0);
    const freeBytes = Math.min(userFreeBytes, waitBytesMax - this.#bytes);
    const waits: ClientWait[] = [];
    let bytes = 0;
    for (const wait of given.filter(({ kind }) => waiterKinds.includes(kind)).map(sanitize)) {
      const size = overheadBytes + 2 * JSON.stringify(wait).length;
      if (bytes + size > freeBytes) break;
      bytes += size;
      waits.push(wait);
    }
    if (waits.length === 0) return skips;
    this.#reports.set(key, { user, waits, bytes, receivedMs: this.#clock.monotonicMs(), skips: new Map() });
    this.#charge(user, bytes);
    return skips;
  }

  /** The selected waits with their current age, the oldest first. */
  list(isSelected: (wait: ClientWait) => boolean = () => true): readonly ClientWait[] {
    this.#expire();
    const nowMs = this.#clock.monotonicMs();
    const aged = [...this.#reports.values()].flatMap(({ waits, receivedMs }) =>
      waits.filter(isSelected).map((wait) => ({ ...wait, waitedMs: wait.waitedMs + Math.floor(nowMs - receivedMs) })),
    );
    return aged.sort((a, b) => b.waitedMs - a.waitedMs);
  }

  /** The `waits` field of the description of a consumer group or a queue. */
  describe(type: "group" | "queue", groupId: string): { readonly waits?: readonly ClientWait[] } {
    const isOfType = ({ kind }: ClientWait) => kind !== "relay" && (kind === "queue") === (type === "queue");
    const waits = this.list((wait) => wait.name === groupId && isOfType(wait)).slice(0, describedWaitsMax);
    return waits.length === 0 ? {} : { waits };
  }

  /** @throws {ClusterError} INVALID_REQUEST if no client offers to skip the record. */
  requestSkip(record: RecordToSkip): void {
    this.#expire();
    let isOffered = false;
    for (const { waits, skips } of this.#reports.values())
      for (const wait of waits.filter((one) => offersSkip(one, record))) {
        skips.set(wait, record);
        isOffered = true;
      }
    if (isOffered) return;
    throw new ClusterError("INVALID_REQUEST", `no running sink ${record.groupId} is stuck on ${placeOfWait(record)}`);
  }

  #expire(): void {
    const oldestMs = this.#clock.monotonicMs() - waitExpiryMs;
    for (const [key, { receivedMs }] of this.#reports) {
      if (receivedMs > oldestMs) return;
      this.#remove(key);
    }
  }

  #remove(key: string): void {
    const report = this.#reports.get(key);
    if (report !== undefined) this.#charge(report.user, -report.bytes);
    this.#reports.delete(key);
  }

  #charge(user: string | undefined, bytes: number): void {
    this.#bytes += bytes;
    if (user !== undefined) addCount(this.#bytesByUser, user, bytes);
  }
}

function sanitize(wait: ClientWait): ClientWait {
  const nameOf = (text: string) => printable(text, nameLengthMax);
  const topic = wait.topic === undefined ? undefined : nameOf(wait.topic);
  const topics = topic === undefined ? wait.topics.map(nameOf) : [topic];
  const waitedMs = Math.min(wait.waitedMs, Number.MAX_SAFE_INTEGER - waitExpiryMs);
  const lastError = printable(wait.lastError, waitErrorLengthMax);
  return { ...wait, name: nameOf(wait.name), topic, topics, waitedMs, lastError };
}

/** Replaces what could steer a terminal. The result is a copy, since a slice would keep its whole source alive. */
function printable(text: string, lengthMax: number): string {
  return Array.from(text.slice(0, lengthMax).replace(/[\p{Cc}\p{Bidi_Control}\p{Cs}\u2028\u2029]/gu, " ")).join("");
}
