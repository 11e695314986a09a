// Snapshots and seeks. A snapshot is a paused share group at its subscription's position, which keeps
// retention from deleting its messages.

import { alreadyExists, invalidArgument, notFound, StatusError } from "../errors.ts";
import { snapshotLifetimeMs } from "../limits.ts";
import { applyMask, groupNameOf, labelMap, parseLabels, parseName } from "../names.ts";
import type * as messages from "../wire/messages.ts";
import type { Decoded } from "../wire/schema.ts";
import { ackAgain, ackedRanges } from "./ack-state.ts";
import { warnOfInertFields } from "./inert-fields.ts";
import { type Call, principalOf, type Registries, type Snapshot } from "./registries.ts";
import type { Subscriptions } from "./subscriptions.ts";
import { type Topics, topicNameOf } from "./topics.ts";

type SnapshotMessage = Decoded<typeof messages.snapshot>;

const settings = { "share.paused": "true" } as const;

export class Snapshots {
  readonly #registries: Registries;
  readonly #topics: Topics;
  readonly #subscriptions: Subscriptions;

  constructor(registries: Registries, topics: Topics, subscriptions: Subscriptions) {
    this.#registries = registries;
    this.#topics = topics;
    this.#subscriptions = subscriptions;
  }

  async get({ caller, signal }: Call, name: string): Promise<Snapshot> {
    parseName(name, "snapshots");
    const snapshot = await this.#registries.snapshots.get(name, signal);
    this.#registries.snapshots.authorize(caller, "describe", name, snapshot);
    if (snapshot === undefined) throw notFound(name);
    return snapshot;
  }

  async describe(snapshot: Snapshot, signal: AbortSignal): Promise<SnapshotMessage> {
    return { ...messageOf(snapshot), topic: topicNameOf(await this.#topics.of(snapshot, signal)) };
  }

  async create(call: Call, request: Decoded<typeof messages.createSnapshotRequest>): Promise<Snapshot> {
    const { gateway, subscriptions, snapshots } = this.#registries;
    const { caller, signal } = call;
    const { name } = request;
    const group = { name: groupNameOf(name, "snapshots"), from: "earliest", settings } as const;
    const labels = parseLabels(request.labels);
    const subscription = await this.#subscriptions.forReading(call, request.subscription, "get");
    const offsets = await subscriptions.startOffsets(caller, subscription, signal);
    const { topic, topicId } = subscription;
    const attributes = {
      topicName: subscription.attributes.topicName,
      generation: subscription.attributes.generation,
      labels,
      expiresAtMs: gateway.ports.clock.wallMs() + snapshotLifetimeMs,
      owner: principalOf(caller),
      offsets,
      acked: await ackedRanges(gateway, subscription, offsets, signal),
    };
    const spec = { topic: { topic, topicId }, group, attributes };
    const { entry, isNew } = await snapshots.create(caller, name, spec, signal);
    if (!isNew) throw alreadyExists(name);
    warnOfInertFields(this.#registries, request);
    // If the node dies before this, the snapshot only keeps more than it needs.
    await snapshots.reset(caller, entry, { offsets }, signal);
    return entry;
  }

  async update(
    call: Call,
    { snapshot, updateMask }: Decoded<typeof messages.updateSnapshotRequest>,
  ): Promise<Snapshot> {
    const { name } = await this.get(call, snapshot?.name ?? "");
    const change = (current: Snapshot) => {
      const { labels, expireTime = 0 } = applyMask(messageOf(current), snapshot!, updateMask, ["labels", "expireTime"]);
      if (expireTime <= 0 || expireTime > current.attributes.expiresAtMs)
        throw invalidArgument("expire_time can only be brought forward");
      return { attributes: { ...current.attributes, labels: parseLabels(labels), expiresAtMs: expireTime }, settings };
    };
    const updated = await this.#registries.snapshots.update(call.caller, name, change, call.signal);
    if (updated === undefined) throw notFound(name);
    return updated;
  }

  async delete(call: Call, name: string): Promise<void> {
    const { attributes } = await this.get(call, name);
    if (!(await this.#registries.snapshots.delete(call.caller, name, call.signal))) throw notFound(name);
    await this.#topics.purge(attributes.topicName, call.signal);
  }

  async seek(call: Call, request: Decoded<typeof messages.seekRequest>): Promise<void> {
    if ((request.time === undefined) === (request.snapshot === ""))
      throw invalidArgument("a seek needs either a time or a snapshot");
    const subscription = await this.#subscriptions.forReading(call, request.subscription, "get");
    const { generation } = subscription.attributes;
    if (request.time !== undefined) {
      const timeMs = Math.min(Math.max(Math.ceil(request.time), generation), Number.MAX_SAFE_INTEGER);
      return this.#subscriptions.rewind(call, subscription, { timeMs });
    }
    const { name, topicId, attributes } = await this.get(call, request.snapshot);
    if (topicId !== subscription.topicId || attributes.generation !== generation)
      throw new StatusError("FAILED_PRECONDITION", `${name} and ${subscription.name} belong to different topics`);
    await this.#subscriptions.rewind(call, subscription, { offsets: attributes.offsets });
    await ackAgain(this.#registries.gateway, subscription, attributes.acked, call.signal);
  }
}

function messageOf({ name, attributes }: Snapshot): SnapshotMessage {
  return { name, topic: attributes.topicName, expireTime: attributes.expiresAtMs, labels: labelMap(attributes.labels) };
}
