// A Varve cluster as the source of a mirror, over gRPC. The login needs `alter` on the cluster.

import type {
  EpochEndOffset,
  ExportedTopic,
  ImportedVersion,
  MetadataExport,
  MirrorSource,
  Outcome,
  SourceAccess,
  SourceBatches,
  SourceBounds,
  SourceCluster,
  SourceGroup,
  SourcePartition,
  SourceRead,
  SourceSchemas,
  SourceTopic,
  VersionedSchema,
} from "@varve/api";
import { overridesOf } from "@varve/api";
import {
  ClusterError,
  catalogTopicName,
  failureOf,
  type NodeId,
  type Offset,
  offsetsTopicName,
  offsetZero,
  printValue,
  supportedFeatureLevels,
  type TopicConfig,
  type TopicConfigKey,
  transactionTopicName,
} from "@varve/model";
import { entriesMax, type GrpcCaller } from "@varve/transport-grpc";
import { type MirrorPorts, slices } from "../context.ts";
import { VarveBrokers } from "./varve-brokers.ts";

interface Snapshot {
  readonly version: string;
  readonly cluster: SourceCluster;
  readonly exported: ReadonlyMap<string, ExportedTopic>;
  readonly records: readonly Uint8Array[];
  readonly transactionTopic: SourceTopic | undefined;
}

const anyOffset = Number.MAX_SAFE_INTEGER as Offset;
/**
 * How many partitions of the source's offsets topic are queried at once, and how many groups within
 * each.
 */
const concurrentCallsMax = 8;
const listedSchedulesMax = 100;
const internalReadBytes = 1_048_576;

export class VarveSource implements MirrorSource {
  readonly #brokers: VarveBrokers;
  readonly #localDefaults: () => TopicConfig;
  #snapshot: Snapshot | undefined;
  #schemas = new Map<string, VersionedSchema>();

  /**
   * Creates the client by which a mirror reads another Varve cluster.
   * @param localDefaults returns this cluster's topic defaults. A default of the source is copied as a
   * topic override only if it differs from them.
   */
  constructor(ports: MirrorPorts, access: SourceAccess, localDefaults: () => TopicConfig) {
    this.#brokers = new VarveBrokers(ports, access);
    this.#localDefaults = localDefaults;
  }

  async describe(signal: AbortSignal): Promise<SourceCluster> {
    this.#snapshot = await this.#brokers.onAny(async (caller, { clusterId }) => {
      const version = `${clusterId} ${await caller.admin.describeMetadataIndex(signal).catch(explainOldRelease)}`;
      return this.#snapshot?.version === version ? this.#snapshot : takeSnapshot(caller, version, signal);
    }, signal);
    return this.#snapshot.cluster;
  }

  /** Returns the settings to copy for each topic, as of the last `describe`. */
  async describeConfigs(names: readonly string[]): Promise<readonly Outcome<ReadonlyMap<string, string>>[]> {
    const defaults = this.#localDefaults();
    return names.map((name) => {
      const topic = this.#snapshot?.exported.get(name);
      if (topic === undefined) return failed(new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `${name} was deleted`));
      // A shared default must not become an override, since queues treat overrides differently.
      const differing = [...topic.inherited].filter(
        ([key, text]) => printValue(defaults[key as TopicConfigKey]) !== text,
      );
      return { kind: "ok", value: new Map([...differing, ...overridesOf(topic)]) };
    });
  }

  async describeBounds(
    leader: NodeId,
    partitions: readonly SourcePartition[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<SourceBounds>[]> {
    const ids = partitions.map(({ id }) => id);
    const outcomes = await this.#brokers.caller(leader).admin.describeExtents(ids, signal);
    return outcomes.map((outcome, at) => {
      if (outcome.kind === "failed") return outcome;
      const { startOffset: logStart, endOffset: highWatermark, leaderEpoch } = outcome.value;
      if (leaderEpoch === partitions[at]?.leaderEpoch) return { kind: "ok", value: { logStart, highWatermark } };
      return failed(new ClusterError("FENCED_LEADER_EPOCH", "the source has elected a leader"));
    });
  }

  async describeEpochEnds(
    leader: NodeId,
    lookups: readonly (SourcePartition & { readonly epoch: number })[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<EpochEndOffset | undefined>[]> {
    const outcomes = await this.#brokers.caller(leader).admin.describeEpochEnds(lookups, signal);
    return outcomes.map((one) => (one.kind === "ok" && one.value.epoch < 0 ? { ...one, value: undefined } : one));
  }

  async fetch(
    leader: NodeId,
    reads: readonly SourceRead[],
    { maxWaitMs, maxBytes, partitionBytesMax }: Parameters<MirrorSource["fetch"]>[2],
    signal: AbortSignal,
  ): Promise<readonly Outcome<SourceBatches>[]> {
    if (reads[0]?.below !== undefined)
      return this.#readInternal(leader, reads, Math.min(partitionBytesMax, internalReadBytes), signal);
    const entries = reads.map(({ id, from, leaderEpoch }) => ({ id, from, leaderEpoch, maxBytes: partitionBytesMax }));
    const results = await this.#brokers.fetch(leader, { maxWaitMs, minBytes: 1, maxBytes, entries }, signal);
    return results.map((result) => (result.kind === "failed" ? result : { kind: "ok", value: result }));
  }

  /** Waits until the transactions that are committing in the source cluster have written their markers. */
  async awaitCommits(signal: AbortSignal): Promise<void> {
    const topic = this.#snapshot?.transactionTopic;
    if (topic === undefined) return;
    const byLeader = Map.groupBy(topic.partitions.keys(), (partition) => topic.partitions[partition]!.leader ?? -1);
    const ask = async ([leader, partitions]: readonly [NodeId, number[]]) => {
      const ids = partitions.map((partition) => ({ topicId: topic.topicId, partition }));
      await this.#brokers.caller(leader).admin.holdCommits("", ids, signal);
    };
    await Promise.all(Array.from(byLeader, ask));
  }

  async describeGroups(signal: AbortSignal): Promise<readonly Outcome<SourceGroup>[]> {
    const shards = this.#snapshot?.cluster.offsetsTopic?.partitions ?? [];
    const ofShard = ([shard, { leader }]: readonly [number, SourceTopic["partitions"][number]]) =>
      this.#groupsOf(leader ?? -1, shard, signal).catch((error: unknown) => {
        const { code, message } = failureOf(error);
        return [failed(new ClusterError(code, `the groups of ${offsetsTopicName}-${shard}: ${message}`))];
      });
    const groups: Outcome<SourceGroup>[][] = [];
    for (const some of slices(shards.entries(), concurrentCallsMax))
      groups.push(...(await Promise.all(some.map(ofShard))));
    return groups.flat();
  }

  async describeSchedules(signal: AbortSignal): ReturnType<Required<MirrorSource>["describeSchedules"]> {
    if (!this.#snapshot?.exported.has(catalogTopicName)) return [];
    return this.#brokers.onAny(async ({ schedules: api }) => {
      const active: { name: string; topicName: string }[] = [];
      for (let after: string | undefined = ""; after !== undefined;) {
        const page = await api.listSchedules(after, listedSchedulesMax, signal);
        for (const { name, state, definition } of page.schedules)
          if (state === "active") active.push({ name, topicName: definition.topic });
        after = page.more ? page.schedules.at(-1)?.name : undefined;
      }
      return active;
    }, signal);
  }

  /**
   * Returns the source's ACLs, users, quotas and settings as metadata records, as of the last
   * `describe`.
   */
  async describeAccess(): ReturnType<MirrorSource["describeAccess"]> {
    return { acls: [], held: [], leftOut: [], warnings: [], problems: [], records: this.#snapshot?.records ?? [] };
  }

  describeSchemas(signal: AbortSignal): Promise<SourceSchemas> {
    return this.#brokers.onAny(async ({ schemas }) => {
      const all = new Map<string, VersionedSchema>();
      for (const { subject } of await schemas.listSubjects({ includeDeleted: true }, signal)) {
        const query = { subject, includeDeleted: true };
        for (const { version, id, isDeleted } of await schemas.listVersions(query, signal)) {
          const key = `${id} ${version} ${subject}`;
          const schema = this.#schemas.get(key) ?? (await schemas.getVersion({ ...query, version }, signal));
          all.set(key, { ...schema, isDeleted });
        }
      }
      this.#schemas = all;
      const versions = [...all.values()].sort((one, other) => one.id - other.id);
      return { versions, highestId: await schemas.getHighestId(signal), contextSubjects: [] };
    }, signal);
  }

  /**
   * Whether the source has permanently deleted a schema version. This needs a lookup, since
   * listings also omit the subjects that the login may not describe.
   */
  hasDeletedSchema({ subject, version, id }: ImportedVersion, signal: AbortSignal): Promise<boolean> {
    return this.#brokers.onAny(async ({ schemas }) => {
      const found = await schemas.getVersion({ subject, version, includeDeleted: true }, signal).catch(failureOf);
      return "code" in found ? found.code === "RESOURCE_NOT_FOUND" : found.id !== id;
    }, signal);
  }

  close(): void {
    this.#brokers.close();
  }

  /**
   * Reads partitions of the source's internal topics. It uses the backup API, since an ordinary fetch
   * cannot read all of those topics.
   */
  #readInternal(
    leader: NodeId,
    reads: readonly SourceRead[],
    bytesMax: number,
    signal: AbortSignal,
  ): Promise<Outcome<SourceBatches>[]> {
    const { admin } = this.#brokers.caller(leader);
    const read = async ({ id, leaderEpoch, from: fromOffset }: SourceRead): Promise<Outcome<SourceBatches>> => {
      // The read has no end offset, since that could fall inside a compacted batch.
      const query = { id, leaderEpoch, fromOffset, belowOffset: anyOffset, bytesMax };
      const chunks = [await admin.readBatches(query, signal)];
      return { kind: "ok", value: { chunks, logStart: offsetZero, highWatermark: anyOffset } };
    };
    return Promise.all(reads.map((one) => read(one).catch(failed)));
  }

  async #groupsOf(leader: NodeId, shard: number, signal: AbortSignal): Promise<Outcome<SourceGroup>[]> {
    const api = this.#brokers.caller(leader).groups;
    const groups: Outcome<SourceGroup>[] = [];
    const read = async ({ groupId }: { readonly groupId: string }) => {
      const exported = await api.exportGroup(groupId, signal);
      const { history } = exported;
      const offsets = exported.offsets.map(({ topicName, id: { partition }, offset, metadata }) => ({
        topicName,
        partition,
        offset,
        metadata,
      }));
      if (offsets.length + history.topics.length > 0) groups.push({ kind: "ok", value: { groupId, offsets, history } });
    };
    // A login that may describe the cluster lists every group, also one whose offsets it may not read.
    const readOrFail = (group: { readonly groupId: string }) =>
      read(group).catch((error: unknown) => {
        if (failureOf(error).code !== "GROUP_AUTHORIZATION_FAILED") throw error;
        groups.push(failed(error));
      });
    for (let after: string | undefined = ""; after !== undefined;) {
      const page = await api.listGroups(shard, after, signal);
      for (const some of slices(page.groups, concurrentCallsMax)) await Promise.all(some.map(readOrFail));
      after = page.more ? page.groups.at(-1)?.groupId : undefined;
    }
    return groups;
  }
}

async function takeSnapshot({ admin }: GrpcCaller, version: string, signal: AbortSignal): Promise<Snapshot> {
  const pages: MetadataExport[] = [];
  do pages.push(await admin.exportMetadata(pages.at(-1)?.next ?? "", signal));
  while (pages.at(-1)!.next !== "");
  const { clusterId, featureLevel, nextProducerId, clusterSettings, deletedTopicIds } = pages.at(-1)!;
  if (featureLevel < supportedFeatureLevels.min) throw unsupportedSource();
  const exported = pages.flatMap((page) => page.topics);
  const all: SourceTopic[] = [];
  for (const some of slices(exported, entriesMax)) {
    const references = some.map(({ topicId }) => ({ topicId }));
    const outcomes = await admin.describeTopics(references, signal);
    for (const [at, { topicId, name, config }] of some.entries()) {
      const outcome = outcomes[at];
      const { partitions = [], growths } = outcome?.kind === "ok" ? outcome.value : {};
      if (!config.has("restore.id")) all.push({ topicId, name, partitions, growths });
    }
  }
  const topics = all.filter(({ name }) => name !== offsetsTopicName && name !== transactionTopicName);
  const offsetsTopic = all.find(({ name }) => name === offsetsTopicName);
  return {
    version,
    cluster: { clusterId, topics, nextProducerId, deletedTopicIds, offsetsTopic, featureLevel },
    exported: new Map(exported.map((topic) => [topic.name, topic])),
    records: [...clusterSettings, ...pages.flatMap((page) => page.records)],
    transactionTopic: all.find(({ name }) => name === transactionTopicName),
  };
}

function unsupportedSource(): ClusterError {
  const remedy = "upgrade it to 0.5.0 or later without a lower feature.level.max, or use its Kafka listener";
  return new ClusterError("UNSUPPORTED_VERSION", `it is below feature level ${supportedFeatureLevels.min}; ${remedy}`);
}

function explainOldRelease(error: unknown): never {
  throw failureOf(error).details?.reason === "unknown-method" ? unsupportedSource() : error;
}

function failed(error: unknown): Extract<Outcome<never>, { kind: "failed" }> {
  return { kind: "failed", failure: failureOf(error) };
}
