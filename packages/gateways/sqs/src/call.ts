// What an action gets: the node's SQS state, and one authenticated request.

import type { BusCaller, Gateway } from "@varve/gateway";
import type { Policies } from "./access/policies.ts";
import type { Deduplication } from "./messages/deduplication.ts";
import type { ReceiveAttempts } from "./messages/receive-attempts.ts";
import type { SqsPorts } from "./ports.ts";
import type { QueueRegistry } from "./queues/definition.ts";
import type { MoveTasks } from "./queues/move-tasks.ts";
import type { GroupSequencer } from "./sns/group-sequencer.ts";
import type { Outbox } from "./sns/outbox.ts";
import type { Stalls } from "./sns/stalls.ts";
import type { Sns } from "./sns/topics.ts";
import type { Output } from "./wire/codec.ts";
import type { Input } from "./wire/input.ts";

export interface SqsNode {
  readonly ports: SqsPorts;
  /** Whether the gateway applies AWS's further checks and its error codes, from the setting `sqs.strict`. */
  readonly isStrict: boolean;
  readonly topicOf: Gateway["topicOf"];
  readonly permissionsOf: Gateway["permissionsOf"];
  readonly client: Gateway["node"];
  readonly queues: QueueRegistry;
  readonly deduplication: Deduplication;
  readonly attempts: ReceiveAttempts;
  readonly moves: MoveTasks;
  readonly policies: Policies;
  readonly sequencer: GroupSequencer;
  readonly outbox: Outbox;
  readonly stalls: Stalls;
  /** Returns the node's SNS state. The first call opens its tables. */
  sns(): Sns;
  /** Warns once about something that a client has set, and that has no effect. */
  ignore(kind: string, name: string): void;
}

export interface Call {
  readonly node: SqsNode;
  readonly caller: BusCaller;
  readonly input: Input;
  /**
   * The scheme and host that the client used. Queue URLs in responses start with it, since SDKs may send requests
   * to them.
   */
  readonly origin: string;
  /** Whether the client used TLS, to this node or to a trusted proxy. */
  readonly isSecure: boolean;
  readonly region: string;
  /** The request's X-Amzn-Trace-Id. */
  readonly traceHeader: string | undefined;
  /** Aborts when the HTTP client leaves. */
  readonly signal: AbortSignal;
  readonly draining: AbortSignal;
}

/**
 * The handler of one SQS or SNS action.
 * @throws {SqsError | ClusterError}
 */
export type Action = (call: Call) => Promise<Output | undefined>;
