// What the NATS connections of one node share.

import {
  type BusMessage,
  type Gateway,
  type InterestTable,
  type ProtocolContext,
  StartingSubscriptions,
} from "@varve/gateway";
import { type Subject, uuidToText } from "@varve/model";
import { type Counter, sleep, ThrottledLogger } from "@varve/runtime";
import type { ServerIdentity } from "./handshake.ts";
import { lameDuckMs, payloadBytesMin, recordOverheadBytes } from "./limits.ts";
import { Pinger } from "./pinger.ts";
import { QueueGroups } from "./queue-groups/index.ts";
import { filterOfKey, isExpressible, separator } from "./subjects.ts";

const dropWarningMs = 10_000;

export class NatsNode {
  readonly gateway: Gateway;
  readonly identity: ServerIdentity;
  readonly interest: InterestTable;
  readonly groups: QueueGroups;
  readonly starting: StartingSubscriptions;
  readonly pinger: Pinger;
  readonly #dropped: Counter<"reason">;
  #lastSubject = "";
  #isLastExpressible = false;
  readonly #warnings: ThrottledLogger;
  #lameDuck: Promise<void> | undefined;

  constructor({ gateway, config, clusterId, version }: ProtocolContext) {
    const { clock, entropy, metrics } = gateway.ports;
    this.gateway = gateway;
    this.#warnings = new ThrottledLogger(gateway.ports, { intervalMs: dropWarningMs });
    this.identity = {
      serverId: uuidToText(entropy.bytes(16)),
      serverName: `varve-${gateway.nodeId}`,
      clusterId,
      version,
      hasLogins: config["access.control"] !== "off",
    };
    this.#dropped = metrics.counter({
      name: "varve_nats_dropped_messages_total",
      help: "Deliveries to NATS subscribers that were dropped.",
      labels: ["reason"],
    });
    this.interest = gateway.interest.table("nats", filterOfKey);
    this.groups = new QueueGroups(gateway, this.interest, config["broker.session.timeout.ms"], (reason, count) =>
      this.#countGroupDrop(reason, count),
    );
    this.starting = new StartingSubscriptions(clock, separator);
    this.pinger = new Pinger(clock);
  }

  get payloadBytesMax(): number {
    const recordBytesMax = this.gateway.topicOf("nats")?.config["max.message.bytes"] ?? 0;
    return Math.max(payloadBytesMin, recordBytesMax - recordOverheadBytes);
  }

  /** Whether NATS can carry a message's subject. If not, the delivery is counted as dropped. */
  canDeliver({ subject }: BusMessage): boolean {
    if (subject !== this.#lastSubject) this.#isLastExpressible = isExpressible(subject);
    this.#lastSubject = subject;
    if (!this.#isLastExpressible) this.#dropped.add(1, { reason: "subject" });
    return this.#isLastExpressible;
  }

  /**
   * Whether a request certainly has no responder. A routed subject may have one that speaks another protocol, but
   * JetStream's API never has.
   */
  hasNoResponder(subject: Subject): boolean {
    if (this.interest.match(subject).length > 0) return false;
    return subject.startsWith("$JS.") || this.gateway.routes.route("nats", subject).topic === "nats";
  }

  /** Resolves when clients have had their time to leave a stopping node. */
  afterLameDuck(): Promise<void> {
    this.groups.hurry();
    this.#lameDuck ??= sleep(this.gateway.ports.clock, lameDuckMs);
    return this.#lameDuck;
  }

  #countGroupDrop(reason: string, count: number): void {
    this.#dropped.add(count, { reason });
    if (reason !== "no-view") return;
    const cause = "this node cannot reach another live node, or is too far behind the group's changes";
    this.#warnings.warn("a NATS queue group is dropping this node's share of its messages", { cause });
  }
}
