// Joins an operator and the engine into the `state` option of a pipeline.

import { describeValue } from "../../base/errors/describe-value.ts";
import { checkBooleans, invalidConfig, StateError } from "../../base/errors/state-errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Member } from "../../log/group/member.ts";
import type { PipelineOptions } from "../../log/transaction/options.ts";
import type {
  ExtendedPipeline,
  PipelineExtension,
  StateAttacher,
  StateDefinition,
  StateInputOptions,
} from "../../log/transaction/pipeline-extension.ts";
import { isTopic, topicName } from "../../log/typed/topic.ts";
import { TopicReader, untypedOptions } from "../../log/typed/topic-reader.ts";
import { openDiskStores } from "../stores/disk-store.ts";
import { memoryStores } from "../stores/memory-store.ts";
import { formatNote } from "../tasks/offset-note.ts";
import type { Operator, OperatorHost } from "../tasks/operator.ts";
import { Processor } from "../tasks/processor.ts";
import { StateTopics } from "../tasks/topics.ts";
import { StateFeed } from "./feed.ts";
import { warnOfInputs } from "./start-warnings.ts";

type GivenOptions = PipelineOptions & StateInputOptions<ConsumerRecord>;
/**
 * Creates a pipeline's stateful logic, such as an aggregate or a join, from its options and the
 * application's handler.
 */
type OperatorFactory = (host: OperatorHost, options: GivenOptions, handler: never) => Operator;

export function defineState<State>(create: OperatorFactory): StateDefinition<State> {
  const attacher: StateAttacher = {
    attach: (context, options, handler) => attach(context, options as PipelineOptions, handler, create),
  };
  return attacher as unknown as StateDefinition<State>;
}

/**
 * Adds state to a consume-transform-produce pipeline: returns the options, handler and hooks with
 * which it runs an aggregate, a join or keyed state.
 * @throws {ClusterError} INVALID_CONFIG
 */
function attach(
  context: ClientContext,
  all: GivenOptions,
  handler: unknown,
  create: OperatorFactory,
): ExtendedPipeline {
  const { groupBy, time, repartition, checkKeys, ...given } = all;
  const { id } = given;
  if (typeof id !== "string" || typeof handler !== "function")
    throw invalidConfig('a pipeline with state takes options with an id, such as "revenue", and a handler function');
  let member: Member;
  let feed: StateFeed;
  let stores = memoryStores;
  const fail = (error: unknown): never => {
    member.fail(error);
    throw error;
  };
  const warned = new Set<string>();
  const warnOnce = (event: string, message: string) => {
    if (!warned.has(event)) context.warn(`pipeline ${id}: ${message}`, { event, group: id });
    warned.add(event);
  };
  const host = { id, clock: context.ports.clock, reader: () => reader, warnOnce, fail };
  const operator = withFullSignature({ groupBy, time, repartition, checkKeys, ...create(host, all, handler as never) });
  const refs = [operator.table ?? [], operator.streams].flat();
  checkOperator(operator, refs);
  const reader: TopicReader | undefined = TopicReader.of(refs, given);
  const topics = new StateTopics(context, id, operator);
  const stopAtGap: PipelineOptions["onReset"] = ({ topic, partition, from, to }) => {
    const problem = `${topic}-${partition} has lost its unread offsets ${from} to ${to - 1}, as by retention, so the state would lack their records`;
    const advice = `to go on without them, seek the group to ${to} there, or run once with onOutOfRange: "earliest"`;
    member.fail(new StateError(id, "input", `${problem}; ${advice}`));
  };
  const maySkip = given.onOutOfRange !== undefined || given.onReset !== undefined || operator.onMerged !== undefined;
  const options = {
    ...untypedOptions<PipelineOptions>(given, reader),
    topics: refs.map(topicName<string>),
    assignor: assignorOf(given, topics),
    ...(!maySkip && { onReset: stopAtGap }),
  };
  if (topics.repartition !== undefined) checkRepartition(options, topics);
  const processor = new Processor(context, options, reader, topics, operator, host);
  const extension: PipelineExtension = {
    ownTopics: [topics.repartition ?? topics.lockTopic ?? []].flat(),
    lockTopic: topics.lockTopic,
    keyOrderedTopics: processor.isTimed ? [] : topics.sources,
    wholeTopics: [topics.repartition ?? topics.lockTopic ?? [], topics.table ?? []].flat(),
    startMetadata: () => (topics.changelog.promotedEpoch ? formatNote({ isDefault: true }) : ""),
    hasReachedEnd: () => feed.hasReachedEnd(),
    async prepare(signal) {
      if (operator.directory !== undefined && stores === memoryStores)
        stores = await openDiskStores(id, operator.directory, fail);
      await topics.prepare(signal);
      await warnOfInputs(topics, host, signal);
    },
    createFeed(created, attempts, limits) {
      member = created;
      feed = new StateFeed(member, attempts, limits, processor, () => stores);
      return feed;
    },
  };
  return [processor.options, processor.handle, extension];
}

/**
 * Adds the use of `groupBy` and `repartition` to the pipeline description that is stored with the
 * state. Turning either on or off moves keys between partitions, so the old state must then be
 * rejected.
 */
function withFullSignature(operator: Operator): Operator {
  const { signature, groupBy, repartition } = operator;
  const parts = [signature, groupBy === undefined ? [] : "with groupBy", repartition ? "repartitioned" : []];
  return { ...operator, signature: parts.flat().join(", ") };
}

function checkOperator(operator: Operator, refs: readonly unknown[]): void {
  const { streams, directory, groupBy, time, filter, repartition, checkKeys } = operator;
  checkBooleans({ repartition, checkKeys });
  const wrong = refs.findIndex((ref) => typeof ref !== "string" && !isTopic(ref));
  if (wrong >= 0 || streams.length === 0)
    throw invalidConfig(
      `an input is ${describeValue(refs[wrong])}; a pipeline with state needs the names of its topics`,
    );
  if (directory !== undefined && (typeof directory !== "string" || directory === ""))
    throw invalidConfig(`directory is ${describeValue(directory)}; expected a path`);
  for (const [name, option] of Object.entries({ groupBy, time, filter }))
    if (option !== undefined && typeof option !== "function")
      throw invalidConfig(`${name} is ${describeValue(option)}; expected a function of the record`);
}

/**
 * Chooses the partition assignor of a stateful pipeline's consumer group. Two cases require "range".
 * With several input topics, one member must get partition N of each. And if one member reads all
 * partitions in time order, "range" keeps that work on that member. Otherwise the application's choice
 * applies.
 */
function assignorOf({ assignor }: PipelineOptions, { inputs, lockTopic }: StateTopics): PipelineOptions["assignor"] {
  if (inputs.length === 1 && lockTopic === undefined) return assignor;
  if (assignor === undefined || assignor === "range") return "range";
  throw invalidConfig(
    `assignor is ${describeValue(assignor)}; state with several inputs, and merging by time, needs "range"`,
  );
}

function checkRepartition({ until = "never", isolation }: PipelineOptions, { lockTopic }: StateTopics): void {
  if (until !== "never" && lockTopic === undefined)
    throw invalidConfig(
      "until cannot be used with groupBy, since the end of the repartition topic is not known in advance; add repartition: true",
    );
  if (isolation === "read-uncommitted")
    throw invalidConfig(
      'isolation "read-uncommitted" cannot be used with groupBy or repartition, since aborted copies would count',
    );
}
