// Rejects, or warns of, options that the SDK does not know: typos, and the names that other Kafka clients use.
// The tables are typed by the option interfaces, so a new option does not compile until it is listed.

import { ClusterError } from "@varve/model";
import { describeValue } from "../base/errors/describe-value.ts";
import type { CallOptions } from "../base/options/call-options.ts";
import { unknownOptionNames } from "../base/options/option-names.ts";
import {
  connectBounds,
  consumerBounds,
  groupBounds,
  producerBounds,
  retryBounds,
  runBounds,
} from "../base/options/options.ts";
import { jobOptionNames } from "../base/records/job-options.ts";
import type { ProducerRecord } from "../base/records/producer-record.ts";
import type { OptionChecker, OptionPlace } from "../connection/client-context.ts";
import type { ResultOptions } from "../jobs/handles/index.ts";
import type { JobOptions, JobRetryOptions, Reply, RequestOptions, ServeOptions, WorkOptions } from "../jobs/index.ts";
import { batchBounds, batchSizeAdvice, workBounds } from "../jobs/settings/work-options.ts";
import type { BalanceOptions, ChangeOptions, ConfigChanges, RecordsBefore } from "../log/admin/admin-options.ts";
import type { Assignment, ConsumerOptions } from "../log/consumer/consumer-options.ts";
import type { GroupConsumerOptions } from "../log/group/group-options.ts";
import type { ProducerOptions, SendOptions } from "../log/producer/producer-options.ts";
import type { RetryOptions, RunOptions } from "../log/run/run-options.ts";
import type { TopicSpec } from "../log/topic-setup/topic-spec.ts";
import {
  type PipelineOptions,
  pipelineOptionNames,
  type TransactionOptions,
  transactionOptionNames,
} from "../log/transaction/options.ts";
import type { VarveSendOptions } from "../log/typed/client-producers.ts";
import type { AuthOptions, ConnectOptions, TlsOptions } from "./connect-options.ts";

interface OptionsByPlace {
  connect: ConnectOptions;
  createClient: Omit<ConnectOptions, "signal">;
  tls: TlsOptions;
  auth: AuthOptions;
  producer: ProducerOptions;
  send: VarveSendOptions;
  "producer.send": SendOptions;
  record: ProducerRecord;
  jobOptions: JobOptions;
  reply: Extract<Reply, { value: unknown }>;
  consume: ConsumerOptions & { group?: undefined };
  assignment: Assignment;
  "group consume": GroupConsumerOptions;
  run: RunOptions;
  retry: RetryOptions;
  work: WorkOptions;
  workBatches: WorkOptions;
  "work retry": JobRetryOptions;
  serve: ServeOptions;
  request: RequestOptions;
  result: ResultOptions;
  delayed: JobOptions & CallOptions;
  transaction: TransactionOptions;
  pipeline: PipelineOptions;
  createTopic: TopicSpec;
  alterConfigs: ConfigChanges;
  deleteRecords: RecordsBefore;
  balance: BalanceOptions;
  admin: ChangeOptions;
}

function names<Name extends string>(...list: Name[]): Record<Name, unknown> {
  return Object.fromEntries(list.map((name) => [name, true])) as Record<Name, unknown>;
}

const reading = {
  ...names("from", "until", "group", "signal", "isolation", "onOutOfRange", "onDamaged"),
  ...consumerBounds,
};
const member = {
  ...reading,
  ...groupBounds,
  ...names("assignor", "instanceId", "clientId", "onAssigned", "onRevoked", "onLost", "onCommitted", "onReset"),
};
const worker = {
  ...workBounds,
  ...names("group", "from", "lockMs", "orderBy", "retry", "deadLetter", "signal", "onError", "clientId"),
  ...names("rateLimit", "filter", "deadLetterExpired", "deduplicationWindowMs", "resultRetentionMs"),
};

const client = {
  ...names("ports", "onUnreachable", "onWarning", "logger", "tracing", "tls", "auth", "rack"),
  ...connectBounds,
};

const known: { readonly [Place in keyof OptionsByPlace]: Record<keyof OptionsByPlace[Place], unknown> } = {
  connect: { ...names("signal"), ...client },
  createClient: client,
  tls: names("ca", "cert", "key", "passphrase", "serverName"),
  auth: names("username", "password", "mechanism", "token"),
  producer: {
    ...names("acks", "compression", "idempotent", "stopOnError", "reportLoss", "extendOnProgress"),
    ...producerBounds,
  },
  send: { ...names("acks", "compression", "signal"), ...jobOptionNames },
  "producer.send": { ...names("signal"), ...jobOptionNames },
  reply: names("value", "headers"),
  record: names("key", "value", "headers", "timestamp", "partition", "jobOptions"),
  jobOptions: jobOptionNames,
  consume: { ...reading, ...names("partitions", "includeRedriven", "key") },
  assignment: names("topic", "partition", "from", "until"),
  "group consume": { ...member, ...names("commit", "positionsIn", "readPositions") },
  run: { ...member, ...runBounds, ...names("orderBy", "retry", "deadLetter", "onError") },
  retry: { ...retryBounds, ...names("when") },
  work: worker,
  workBatches: { ...batchBounds, ...worker },
  "work retry": retryBounds,
  serve: worker,
  request: names("timeoutMs", "signal"),
  result: names("timeoutMs", "signal", "onProgress", "parse"),
  delayed: { ...jobOptionNames, ...names("signal") },
  transaction: transactionOptionNames,
  pipeline: pipelineOptionNames,
  createTopic: names("name", "partitions", "replicationFactor", "config", "ifNotExists"),
  alterConfigs: names("set", "unset"),
  deleteRecords: names("partition", "before"),
  balance: names("validateOnly", "throttleBytesPerSecond", "allowSharedRacks", "signal"),
  admin: names("validateOnly", "signal"),
};

/**
 * Maps option names of other clients, in lower case and without punctuation, to the Varve option that a
 * warning suggests instead.
 */
const suggestions: ReadonlyMap<string, string> = new Map([
  ["ssl", "tls: true, or tls: { ca, cert, key }"],
  ["sasl", "auth: { username, password, mechanism }, or auth: { token }"],
  ["oauthbearerprovider", "token"],
  ["logcreator", "logger"],
  ["telemetry", "tracing"],
  ["clientrack", "rack"],
  ["rackid", "rack"],
  ["numpartitions", "partitions"],
  ["partitioncount", "partitions"],
  ["replicas", "replicationFactor"],
  ["topic", "name"],
  ["frombeginning", 'from: "earliest"'],
  ["autooffsetreset", "from"],
  ["autocommit", "commit"],
  ["enableautocommit", "commit"],
  ["enableidempotence", "idempotent"],
  ["batchsize", "batchBytes"],
  ["maxinflightrequests", "inFlightMax"],
  ["maxbytesperpartition", "partitionMaxBytes"],
  ["maxwaittimeinms", "maxWaitMs"],
  ["retries", "attempts"],
  ["limiter", "rateLimit: { jobs, intervalMs }"],
  ["id", "jobId"],
  ["ttl", "expiresInMs"],
  ["offset", "before"],
  ["dryrun", "validateOnly"],
]);

const replyAdvice = "a reply has only a value and headers; use JSON.stringify to send an object";
const warningsMax = 100;

export class UnknownOptions implements OptionChecker {
  readonly #warn: (message: string) => void;
  readonly #warned = new Set<string>();

  constructor(warn: (message: string) => void) {
    this.#warn = warn;
  }

  /**
   * Warns of each unknown option in `given`, once per option name and `place` (the call or object that
   * takes the options).
   */
  check(place: OptionPlace, given: object | undefined): void {
    if (typeof given === "string")
      return this.warnOnce(`${place}: ${describeValue(given)} is ignored; options are an object`);
    for (const name of unknownOptionNames(given, known[place])) {
      // A consumed record may be sent on as it is.
      if (place === "record" && "offset" in given!) return;
      const problem = `${place}: unknown ${place === "reply" ? "field" : "option"} ${JSON.stringify(name)} is ignored`;
      if (this.#isNew(problem)) this.#warn(`${problem}; ${advice(place, name)}`);
    }
  }

  warnOnce(message: string): void {
    if (this.#isNew(message)) this.#warn(message);
  }

  #isNew(problem: string): boolean {
    if (this.#warned.has(problem) || this.#warned.size === warningsMax) return false;
    this.#warned.add(problem);
    return true;
  }
}

/**
 * Rejects an unknown option, and suggests the one that was probably meant. A value that is no plain object is left
 * to the option's own parser, which explains it better.
 * @param what names the call or object at the start of the error message.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function rejectUnknownOptions(what: string, place: keyof typeof known, given: unknown): void {
  if (typeof given !== "object" || given === null || Symbol.iterator in given) return;
  const [name] = unknownOptionNames(given, known[place]);
  if (name !== undefined)
    throw new ClusterError("INVALID_CONFIG", `${what} has no option ${name}; ${advice(place, name)}`);
}

function advice(place: keyof typeof known, name: string): string {
  if (place === "reply") return replyAdvice;
  if (place === "record" && Object.hasOwn(jobOptionNames, name)) return `for a queue, use jobOptions: { ${name} }`;
  const options = Object.keys(known[place]);
  const given = normalize(name);
  const suggestion = suggestions.get(given);
  if (suggestion !== undefined && options.includes(suggestion.split(":")[0]!)) return `use ${suggestion}`;
  const similar = options.find((option) => given.startsWith(normalize(option)) || normalize(option).startsWith(given));
  if (similar !== undefined) return `use ${similar}`;
  const hint = place === "work" && name === "batchSize" ? `; ${batchSizeAdvice}` : "";
  return `the options are ${options.join(", ")}${hint}`;
}

function normalize(name: string): string {
  return name.toLowerCase().replace(/[._-]/g, "");
}
