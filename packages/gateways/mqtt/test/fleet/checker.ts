// Checks what MQTT subscribers receive against what publishers were told. A message is a topic and a
// sequence number that rises within that topic.

import { getOrInsert } from "../../../../../test/support/get-or-insert.ts";
export type MqttInvariant = "M1" | "M2" | "M3" | "M4" | "M5";

interface Sent {
  readonly qos: 1 | 2;
  outcome: "pending" | "acked" | "rejected";
}

export class MqttChecker {
  ackedCount = 0;
  /** Repeated QoS 1 deliveries, which are allowed. */
  repeatCount = 0;
  readonly #report: (invariant: MqttInvariant, what: string) => void;
  readonly #sent = new Map<string, Sent[]>();
  /** By subscriber and then by topic, in the order of first arrival. */
  readonly #received = new Map<string, Map<string, Set<number>>>();

  constructor(report: (invariant: MqttInvariant, what: string) => void) {
    this.#report = report;
  }

  /** @returns the message's sequence number, and what to call when the broker responds. */
  sending(topic: string, qos: 1 | 2): [sequence: number, settled: (isAcked: boolean) => void] {
    const sent: Sent = { qos, outcome: "pending" };
    const settled = (isAcked: boolean) => {
      sent.outcome = isAcked ? "acked" : "rejected";
      this.ackedCount += Number(isAcked);
    };
    return [getOrInsert(this.#sent, topic, []).push(sent) - 1, settled];
  }

  /** @param qos of the subscription. */
  received(subscriber: string, qos: 1 | 2, topic: string, sequence: number): void {
    const sent = this.#sent.get(topic)?.[sequence];
    const seen = getOrInsert(getOrInsert(this.#received, subscriber, new Map()), topic, new Set());
    if (sent === undefined) this.#report("M1", `${subscriber} got ${topic} ${sequence}, which was never sent`);
    else if (!seen.has(sequence)) seen.add(sequence);
    else if (qos === 2 && sent.qos === 2) this.#report("M2", `${subscriber} got ${topic} ${sequence} twice`);
    else this.repeatCount += 1;
  }

  /** The first acknowledged message under the prefix that the subscriber lacks. */
  missing(subscriber: string, prefix: string): string | undefined {
    for (const [topic, messages] of this.#sent) {
      const seen = this.#received.get(subscriber)?.get(topic);
      const sequence = messages.findIndex(({ outcome }, at) => outcome === "acked" && !seen?.has(at));
      if (topic.startsWith(prefix) && sequence >= 0) return `${subscriber} lacks ${topic} ${sequence}`;
    }
    return undefined;
  }

  /** Acknowledged messages of one topic first arrive in the order in which they were sent. */
  checkOrder(subscriber: string): void {
    for (const [topic, seen] of this.#received.get(subscriber) ?? []) {
      const acked = [...seen].filter((sequence) => this.#sent.get(topic)![sequence]!.outcome === "acked");
      const at = acked.findIndex((sequence, index) => sequence < (acked[index - 1] ?? 0));
      if (at >= 0) this.#report("M1", `${subscriber} got ${topic} ${acked[at]} after ${acked[at - 1]}`);
    }
  }

  /** Each topic under the prefix retains its last acknowledged message, or a later one. */
  whyRetainedIsStale(prefix: string, retained: ReadonlyMap<string, string>): string | undefined {
    for (const [topic, messages] of this.#sent) {
      const last = messages.findLastIndex(({ outcome }) => outcome === "acked");
      if (topic.startsWith(prefix) && Number(retained.get(topic) ?? -1) < last)
        return `${topic} retains ${retained.get(topic) ?? "nothing"}, but ${last} was acknowledged`;
    }
    return undefined;
  }
}
