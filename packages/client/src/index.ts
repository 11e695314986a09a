// The SDK: connect, produce, consume, administer. See docs/sdk.md.

export type {
  Acks,
  AffectedPartitions,
  AssignedTopic,
  BalancePreview,
  BalanceStatus,
  BrokerDescription,
  BrokerHealth,
  BrokerSetting,
  BrokerTraffic,
  ClientWait,
  ClusterDescription,
  ClusterHealth,
  ConfigEntry,
  ConnectionProtocol,
  ControllerHealth,
  DeletedTopic,
  ElectionKind,
  GroupDescription,
  GroupState,
  GroupSummary,
  HealthFinding,
  Isolation,
  MemberDescription,
  Outcome,
  PartitionDescription,
  PipelineStatus,
  PipelineSummary,
  RangeChecksum,
  Rebalance,
  RebalanceCause,
  SettingDescription,
  SettingLayer,
  SettingSource,
  TopicDescription,
  TopicSummary,
  TransactionDescription,
  TransactionState,
  TransactionSummary,
  WaiterKind,
} from "@varve/api";
export {
  ClusterError,
  type Codec,
  type ErrorCode,
  type Failure,
  type LogPlaceInput,
  type Offset,
  type PendingEnd,
  type TopicId,
  toOffset,
} from "@varve/model";
export type { RecordField, RecordHeader } from "@varve/record";
export { ConnectionQuotaError, TlsError } from "@varve/transport-grpc";
export type { Settled } from "./base/errors/errors.ts";
export {
  ChangeError,
  ConflictError,
  ConnectError,
  DamagedRecordsError,
  DeliveryError,
  type DeliveryOutcome,
  HandlerError,
  OutageError,
  ProcessingTimeoutError,
} from "./base/errors/errors.ts";
export type { CallOptions } from "./base/options/call-options.ts";
export type { Bounds } from "./base/options/options.ts";
export type { Receipt } from "./base/receipt.ts";
export { ConsumerRecord, type FieldJson, type RecordJson } from "./base/records/consumer-record.ts";
export type { HeadersInput, ProducerRecord } from "./base/records/producer-record.ts";
export { traceHeaders } from "./base/telemetry/active-trace.ts";
export type { ClientLogger, LogFields } from "./base/telemetry/client-log.ts";
export type { ClientPorts } from "./connection/client-context.ts";
export type { TopicPartition } from "./connection/routing/leader-calls.ts";
export type { PartitionOffset, Position } from "./connection/routing/list-positions.ts";
export type { WaitDetails, Waiter, WaitReporter } from "./connection/waits/wait-reporter.ts";
export { Admin } from "./facade/admin.ts";
export { defaultPort } from "./facade/bootstrap.ts";
export { connect } from "./facade/connect.ts";
export type {
  AuthOptions,
  ClientOptions,
  ConnectOptions,
  PasswordAuth,
  TlsOptions,
  TokenAuth,
} from "./facade/connect-options.ts";
export { createClient } from "./facade/create-client.ts";
export type { RawClient } from "./facade/raw-client.ts";
export { type RegistryCodecOptions, registryCodec } from "./facade/registry-codec.ts";
export { Varve } from "./facade/varve.ts";
export type * from "./jobs/admin/index.ts";
export * from "./jobs/handles/index.ts";
export * from "./jobs/index.ts";
export * from "./jobs/queue-object/index.ts";
export type { JobLocation } from "./jobs/raw/raw-acks.ts";
export type { RawJobs } from "./jobs/raw/raw-jobs.ts";
export type { FailedAcquires, TakenJob, TakeOptions } from "./jobs/raw/raw-take.ts";
export type { TopicPin } from "./jobs/raw/topic-pin.ts";
export type * from "./jobs/schedules/index.ts";
export * from "./jobs/steps/index.ts";
export type {
  BalanceOptions,
  ChangeOptions,
  ConfigChanges,
  CreateTopicOptions,
  PartitionMove,
  RecordsBefore,
  ReplicaOffsets,
  TopicToCreate,
} from "./log/admin/admin-options.ts";
export type * from "./log/admin/amqp-admin.ts";
export type * from "./log/admin/archive-admin.ts";
export type { BalancingAdmin } from "./log/admin/balancing-admin.ts";
export type { HealthProblem } from "./log/admin/health-problems.ts";
export type {
  ConnectionListOptions,
  ConnectionPage,
  ListedConnection,
  UnreachableNode,
} from "./log/admin/list-connections.ts";
export type * from "./log/admin/mirror-admin.ts";
export type { SettingsAdmin, SettingsScope } from "./log/admin/settings-admin.ts";
export type { SizedTopic } from "./log/admin/topic-sizes.ts";
export { ConsumedBatch, type RecordView } from "./log/consumer/consumed-batch.ts";
export { Consumer } from "./log/consumer/consumer.ts";
export type { Assignment, ConsumerOptions, Until } from "./log/consumer/consumer-options.ts";
export type { Place } from "./log/consumer/locator.ts";
export { type CommitOptions, type Committable, GroupConsumer } from "./log/group/group-consumer.ts";
export type {
  Checkpoint,
  GroupConsumerOptions,
  GroupOptions,
  MemberIdentity,
  RebalanceCallback,
  Subscription,
} from "./log/group/group-options.ts";
export { GroupAdmin } from "./log/group-admin/group-admin.ts";
export type { GroupSubscription } from "./log/group-admin/group-progress.ts";
export type { GroupEvent } from "./log/group-admin/history-seeks.ts";
export type { GroupLag, LagOptions, OfflinePartition, PartitionLag } from "./log/group-admin/lag.ts";
export type { HandledOptions, HandledRange } from "./log/group-admin/offset-history.ts";
export type { GroupOffset } from "./log/group-admin/queries.ts";
export type { SeekEffect } from "./log/group-admin/seek-effect.ts";
export type { PartitionSeek, SeekOptions, SeekPlan } from "./log/group-admin/seek-plan.ts";
export type { SeekOffset, SeekTarget } from "./log/group-admin/seek-target.ts";
export type {
  AppendedRecord,
  AppendOptions,
  AppendReceipt,
  KeyHistory,
  KeyLog,
  ReadKeyOptions,
} from "./log/keys/key-log.ts";
export { partitionOfKey } from "./log/producer/partitioner.ts";
export type { ProducerOptions, SendOptions, WaitOptions } from "./log/producer/producer-options.ts";
export type { RawBatch } from "./log/producer/raw-log.ts";
export type { GroupRun, HandlerContext, RecordHandler, RetryOptions, RunOptions } from "./log/run/run-options.ts";
export * from "./log/schemas/index.ts";
export type * from "./log/security-admin/index.ts";
export type { RowOf, Table, TableChange, TableOptions } from "./log/tables/open-table.ts";
export type { TopicSpec } from "./log/topic-setup/topic-spec.ts";
export * from "./log/transaction/index.ts";
export type { HeldPartition, HoldingTransaction } from "./log/transaction-admin/held-partitions.ts";
export type { TransactionAdmin } from "./log/transaction-admin/transaction-admin.ts";
export type { VarveSendOptions } from "./log/typed/client-producers.ts";
export * from "./log/typed/index.ts";
