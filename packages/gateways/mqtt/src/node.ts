// What the MQTT connections of one node share.

import { type BusCaller, busMessageBytesMax, type Gateway, type ProtocolContext } from "@varve/gateway";
import { LimitedLog } from "@varve/listener";
import { ClusterError } from "@varve/model";
import type { Counter } from "@varve/runtime";
import { Admission } from "./admission.ts";
import { anyTopic } from "./codec/index.ts";
import { type Retained, RetainedStore } from "./retained/index.ts";
import { Checkpoints } from "./session/checkpoints.ts";
import { serveRetentionQueries } from "./session/retention-queries.ts";
import { SharedGroups, type SharedSubscriptions } from "./shared/index.ts";
import { OfflineQueues } from "./store/offline-queues.ts";
import { RetentionHold } from "./store/retention-hold.ts";
import { SessionStore } from "./store/session-store.ts";
import { Wills } from "./store/wills.ts";

export class MqttNode {
  readonly gateway: Gateway;
  readonly expiryMsMax: number;
  /** The longest keep-alive that a client may have, or 0 for no limit. */
  readonly keepAliveSecondsMax: number;
  /** The most unacknowledged messages to a client that states no Receive Maximum. */
  readonly inFlightDefault: number;
  readonly copiesPerIdentifier: boolean;
  readonly admission: Admission;
  readonly retained: Retained;
  readonly shared: SharedSubscriptions;
  readonly store: SessionStore;
  readonly wills: Wills;
  readonly checkpoints: Checkpoints;
  readonly skipped: Counter<"reason">;
  /** Counts the denied messages of clients before MQTT 5, which cannot be told of a denial. */
  readonly denied: Counter;
  readonly denialLog: LimitedLog;
  readonly #lost: Counter;
  readonly #lossLog: LimitedLog;
  readonly #offline: OfflineQueues;
  /** Aborts at shutdown, to end this node's work on other nodes' sessions. */
  readonly #draining = new AbortController();
  readonly #closed = new AbortController();

  constructor(context: ProtocolContext) {
    const { gateway, config } = context;
    const { metrics, logger, clock } = gateway.ports;
    this.gateway = gateway;
    this.expiryMsMax = config["mqtt.session.expiry.max.ms"];
    this.keepAliveSecondsMax = Math.ceil(config["mqtt.keep.alive.max.ms"] / 1_000);
    this.inFlightDefault = config["mqtt.inflight.messages"];
    this.copiesPerIdentifier = config["mqtt.copy.per.identifier"];
    this.admission = new Admission(gateway.ports.clock);
    this.retained = new RetainedStore(context, {
      messagesMax: config["mqtt.retained.messages"],
      bytesMax: config["mqtt.retained.bytes"],
    });
    this.shared = new SharedGroups(context);
    this.store = new SessionStore(context, (key) => this.#changed(key), this.#closed.signal);
    this.wills = new Wills(gateway, this.store, this.retained, this.#draining.signal);
    const hold = new RetentionHold(gateway, context.catalog, this.expiryMsMax);
    this.#offline = new OfflineQueues(gateway, this.store, hold, this.copiesPerIdentifier);
    this.checkpoints = new Checkpoints(gateway, this.store, this.#offline, this.#draining.signal);
    const { store, checkpoints } = this;
    serveRetentionQueries({ gateway, store, offline: this.#offline, checkpoints }, this.#closed.signal);
    // A hold on retention may have outlasted its sessions.
    this.checkpoints.start();
    this.skipped = metrics.counter({
      name: "varve_mqtt_skipped_total",
      help: "Messages that an MQTT subscriber did not get, by reason: too-large, not-a-topic or deleted.",
      labels: ["reason"],
    });
    this.denied = metrics.counter({
      name: "varve_mqtt_denied_total",
      help: "Messages from MQTT 3 clients that were acknowledged but not stored, because no ACL allows them.",
    });
    this.denialLog = new LimitedLog(logger, clock, "dropping a denied MQTT message");
    this.#lost = metrics.counter({
      name: "varve_mqtt_sessions_lost_total",
      help: "Persistent MQTT sessions that were ended because records which they awaited had been deleted.",
    });
    this.#lost.add(0);
    this.#lossLog = new LimitedLog(logger, clock, "ending an MQTT session that has lost messages");
    const help = "MQTT sessions in the cluster, with or without a connection.";
    metrics.gauge({ name: "varve_mqtt_sessions", help }, () => this.store.mirror.size);
  }

  /**
   * The largest `max.message.bytes` of the topics that MQTT writes to. It is never below that of a new topic, so
   * that an ack can reject a message for a topic with a low limit.
   */
  get publishBytesMax(): number {
    const { routes, topicOf } = this.gateway;
    const limits = routes.topicsOf("mqtt", anyTopic).map((name) => topicOf(name)?.config["max.message.bytes"] ?? 0);
    return Math.max(busMessageBytesMax, ...limits);
  }

  /** Counts and logs a session that ends because it may have lost messages. */
  reportLost({ session, clientId }: BusCaller, cause: string): void {
    this.#lost.add(1);
    const client = { user: session.principal.user, clientId: clientId.slice(0, 100) };
    this.#lossLog.write("warn", { protocol: "mqtt", reason: "deleted", ...client, cause });
  }

  /** Waits until the sessions of the closed connections are stored, or `signal` aborts. */
  async close(signal: AbortSignal): Promise<void> {
    const stopping = new ClusterError("BROKER_NOT_AVAILABLE", "the node is stopping");
    this.#draining.abort(stopping);
    this.#offline.close();
    await this.store.whenIdle(signal);
    await this.shared.close(signal);
    this.retained.close();
    this.#closed.abort(stopping);
  }

  #changed(key: string): void {
    this.wills.review(key);
    this.#offline.review(key);
    if (!this.#offline.isIdle) this.checkpoints.start();
  }
}
