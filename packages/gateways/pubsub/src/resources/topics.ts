// Creates, changes and deletes topics. A deleted topic's log stays until its last subscription and
// snapshot are gone, since their backlogs are in it.

import {
  entryNameOf,
  type Named,
  type NamedAccess,
  type NamedChange,
  type NamedRegistry,
  requireClaim,
} from "@varve/gateway";
import { failureOf } from "@varve/model";
import { alreadyExists, invalidArgument, notFound, StatusError, unimplemented } from "../errors.ts";
import { retentionMsDefault, topicMessageBytesMax } from "../limits.ts";
import { applyMask, deletedTopicName, labelMap, parseLabels, parseName, parseRetention } from "../names.ts";
import * as messages from "../wire/messages.ts";
import type { Decoded } from "../wire/schema.ts";
import { encodings } from "../wire/schema-messages.ts";
import { refreshCopies } from "./copy-refresher.ts";
import { warnOfInertFields } from "./inert-fields.ts";
import { listPage } from "./paging.ts";
import {
  type Call,
  principalOf,
  type Registries,
  type Topic,
  type TopicAttributes,
  type TopicLink,
  unchecked,
} from "./registries.ts";
import { encodingNameOf, encodingOf } from "./schema-revisions.ts";
import type { Schemas } from "./schemas.ts";

type TopicMessage = Decoded<typeof messages.topic>;

/**
 * How long the deletion of a deleted Pub/Sub topic's Varve topic may take before the node that began it is
 * presumed dead.
 */
const purgeMsMax = 120_000;
const regionLengthMax = 63;
const mutableFields = [
  "labels",
  "messageStoragePolicy",
  "messageRetentionDuration",
  "kmsKeyName",
  "schemaSettings",
  "ingestionDataSourceSettings",
  "messageTransforms",
] as const;

export class Topics {
  readonly #registries: Registries;
  readonly #topics: Registries["topics"];
  readonly #schemas: Schemas;

  constructor(registries: Registries, schemas: Schemas) {
    this.#schemas = schemas;
    this.#registries = registries;
    this.#topics = registries.topics;
  }

  /**
   * Finds a topic to which the caller has this access.
   * @param isCached reads this node's cache, as publishing does.
   */
  async find({ caller, signal }: Call, name: string, access: NamedAccess, isCached = false): Promise<Topic> {
    parseName(name, "topics");
    const cached = isCached ? await this.#topics.cached(name, signal) : undefined;
    const topic = this.#isLive(cached) ? cached : await this.#topics.get(name, signal);
    const live = this.#isLive(topic) ? topic : undefined;
    this.#topics.authorize(caller, access, name, live);
    if (live === undefined) throw notFound(name);
    return live;
  }

  get(call: Call, name: string): Promise<Topic> {
    return this.find(call, name, "describe");
  }

  /** The topic of a subscription or a snapshot, unless it was deleted. */
  async of(reader: Named<TopicLink>, signal: AbortSignal): Promise<Topic | undefined> {
    const topic = await this.#topics.get(reader.attributes.topicName, signal);
    return this.#isLive(topic) && reads(reader, topic!) ? topic : undefined;
  }

  async create(call: Call, message: TopicMessage): Promise<Topic> {
    const { caller, signal } = call;
    const { name } = message;
    const attributes = { ...parseTopic(message), retentionMsMin: 0, generation: 0 };
    if (attributes.schemaSettings) await this.#schemas.checkSettings(call, attributes.schemaSettings);
    const config = {
      "max.message.bytes": topicMessageBytesMax,
      "message.timestamp.type": "LogAppendTime",
      ...changeTo(attributes).config,
    } as const;
    const spec = { topic: { name: parseName(name, "topics").id, config }, attributes };
    const { entry, isNew } = await this.#topics.create(caller, name, spec, signal);
    warnOfInertFields(this.#registries, message);
    if (isNew) return entry;
    if (entry.attributes.deletedBy === undefined) throw alreadyExists(name);
    return this.#createAgain(call, entry, attributes);
  }

  async update(call: Call, { topic, updateMask }: Decoded<typeof messages.updateTopicRequest>): Promise<Topic> {
    const found = await this.find(call, topic?.name ?? "", "alter");
    const change = (current: Topic) => ({
      ...current.attributes,
      ...parseTopic(applyMask(topicMessage(current), topic!, updateMask, mutableFields)),
    });
    const { schemaSettings } = change(found);
    if (schemaSettings && JSON.stringify(schemaSettings) !== JSON.stringify(found.attributes.schemaSettings))
      await this.#schemas.checkSettings(call, schemaSettings);
    warnOfInertFields(this.#registries, topic);
    const updated = await this.#change(call, found.name, change);
    if (updated.attributes.schemaSettings) await refreshCopies(this.#registries, "topics", found.name);
    return updated;
  }

  /** Makes the topic keep acked messages for at least this long, which needs `alter-configs` if it does not yet. */
  async retain(call: Call, topic: Topic, retentionMs: number): Promise<void> {
    const keptMs = this.#registries.gateway.topicOf(topic.topic)?.config["retention.ms"] ?? 0;
    if (topic.attributes.retentionMsMin >= retentionMs) return;
    const isKept = keptMs < 0 || keptMs >= retentionMs;
    const caller = isKept ? unchecked(call.caller.session.principal) : call.caller;
    await this.#change({ ...call, caller }, topic.name, ({ attributes }) => ({
      ...attributes,
      retentionMsMin: Math.max(attributes.retentionMsMin, retentionMs),
    }));
  }

  async delete(call: Call, name: string): Promise<void> {
    await this.find(call, name, "delete");
    const deletedBy = principalOf(call.caller);
    await this.#change({ ...call, caller: unchecked(deletedBy) }, name, ({ attributes }) => ({
      ...attributes,
      deletedBy,
    }));
    await this.purge(name, call.signal);
  }

  /** Deletes the log of a deleted topic, unless a subscription or a snapshot reads it. A failure is only logged. */
  async purge(name: string, signal: AbortSignal): Promise<void> {
    const { gateway, subscriptions, snapshots } = this.#registries;
    try {
      const topic = await this.#topics.get(name, signal);
      if (topic?.attributes.deletedBy === undefined) return;
      const caller = unchecked(topic.attributes.deletedBy);
      const matches = ({ topicId }: Named<unknown>) => topicId === topic.topicId;
      for (const registry of [subscriptions, snapshots] as NamedRegistry<unknown>[]) {
        const page = await listPage(registry, { caller, signal }, { prefix: "", pageSize: 1, pageToken: "", matches });
        if (page.entries.length > 0) return;
      }
      await this.#purgeLog(topic, signal);
    } catch (error) {
      if (error instanceof StatusError || signal.aborted) return;
      const cause = failureOf(error).message;
      gateway.ports.logger.warn("the log of a deleted Pub/Sub topic was not deleted", { topic: name, cause });
    }
  }

  /**
   * Deletes a deleted topic's log.
   * @throws {StatusError} UNAVAILABLE if another call has changed the entry, or is deleting the log.
   */
  async #purgeLog({ name, id, attributes }: Topic, signal: AbortSignal): Promise<void> {
    const caller = unchecked(attributes.deletedBy!);
    const nowMs = this.#registries.gateway.ports.clock.wallMs();
    const claim = (current: Topic) => {
      const isClaimed = current.attributes.isPurging && nowMs - current.updatedAtMs < purgeMsMax;
      if (current.id !== id || current.attributes.generation !== attributes.generation || isClaimed) throw busy(name);
      return { attributes: { ...current.attributes, isPurging: true } };
    };
    if (await this.#topics.update(caller, name, claim, signal)) await this.#topics.delete(caller, name, signal, id);
  }

  /**
   * Recreates a deleted Pub/Sub topic on the Varve topic that it has left. It gets a new `generation`, which hides
   * its messages from the deleted topic's subscriptions.
   */
  async #createAgain({ caller, signal }: Call, deleted: Topic, attributes: TopicAttributes): Promise<Topic> {
    const { principal } = caller.session;
    const { name } = deleted;
    requireClaim(caller, entryNameOf("pubsub", name, parseName(name, "topics").id), deleted.topic);
    if (deleted.attributes.isPurging) {
      await this.#purgeLog(deleted, signal);
      throw busy(name);
    }
    const nowMs = this.#registries.gateway.ports.clock.wallMs();
    const revive = (current: Topic) => {
      const { deletedBy, isPurging, generation, retentionMsMin } = current.attributes;
      if (deletedBy === undefined) throw alreadyExists(name);
      if (isPurging) throw busy(name);
      return changeTo({ ...attributes, retentionMsMin, generation: Math.max(nowMs, generation + 1) }, current);
    };
    const topic = await this.#topics.update(unchecked(principal), name, revive, signal);
    if (topic === undefined) throw busy(name);
    if (attributes.schemaSettings) await refreshCopies(this.#registries, "topics", name);
    return topic;
  }

  async #change({ caller, signal }: Call, name: string, change: (current: Topic) => TopicAttributes): Promise<Topic> {
    const apply = (current: Topic) => {
      if (current.attributes.deletedBy !== undefined) throw notFound(name);
      return changeTo(change(current), current);
    };
    const topic = await this.#topics.update(caller, name, apply, signal);
    if (topic === undefined) throw notFound(name);
    return topic;
  }

  #isLive(topic: Topic | undefined): boolean {
    return topic !== undefined && topic.attributes.deletedBy === undefined && this.#topics.hasTopic(topic);
  }
}

/** Whether a subscription or a snapshot belongs to this incarnation of the topic. */
export function reads({ topicId, attributes }: Named<TopicLink>, topic: Topic): boolean {
  return topicId === topic.topicId && attributes.generation === topic.attributes.generation;
}

export function topicNameOf(topic: Topic | undefined): string {
  return topic?.name ?? deletedTopicName;
}

export function topicMessage({ name, attributes }: Topic): TopicMessage {
  const { schemaSettings: settings } = attributes;
  return {
    name,
    labels: labelMap(attributes.labels),
    messageStoragePolicy: attributes.storagePolicy,
    messageRetentionDuration: attributes.retentionMs,
    state: messages.activeState,
    kmsKeyName: "",
    schemaSettings: settings && { ...settings, encoding: encodings.indexOf(encodingNameOf(settings.encoding)) },
    ingestionDataSourceSettings: false,
    messageTransforms: false,
    tags: false,
  };
}

function parseTopic(
  message: TopicMessage,
): Pick<TopicAttributes, "labels" | "retentionMs" | "storagePolicy" | "schemaSettings"> {
  if (message.kmsKeyName !== "") throw unimplemented("kms_key_name");
  if (message.ingestionDataSourceSettings) throw unimplemented("import topics");
  if (message.messageTransforms) throw unimplemented("message transforms");
  if (message.messageStoragePolicy?.allowedPersistenceRegions.some(({ length }) => length > regionLengthMax))
    throw invalidArgument(`a region of message_storage_policy may have at most ${regionLengthMax} characters`);
  const { messageRetentionDuration: retentionMs, schemaSettings: settings } = message;
  return {
    labels: parseLabels(message.labels),
    retentionMs: retentionMs ? parseRetention(retentionMs) : undefined,
    storagePolicy: message.messageStoragePolicy,
    schemaSettings: settings?.schema ? { ...settings, encoding: encodingOf(settings.encoding) } : undefined,
  };
}

/**
 * Builds the registry change for a topic's new attributes. It leaves the Varve topic's config alone unless the
 * retention changes.
 */
function changeTo(attributes: TopicAttributes, current?: Topic): NamedChange<TopicAttributes> {
  const retentionMs = logRetentionMs(attributes);
  const isSame = current !== undefined && logRetentionMs(current.attributes) === retentionMs;
  return { attributes, config: isSame ? undefined : { "retention.ms": retentionMs } };
}

function logRetentionMs({ retentionMs = retentionMsDefault, retentionMsMin }: TopicAttributes): number {
  return Math.max(retentionMs, retentionMsMin);
}

function busy(name: string): StatusError {
  return new StatusError("UNAVAILABLE", `an earlier topic ${name} is still being deleted; try again`);
}
