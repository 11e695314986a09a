// The definitions of all commands. An implementation is loaded only when its command runs.

import { type Command, command } from "../definition/command.ts";
import { connectionFlags, formatFlags, isolationFlags, timeoutFlags } from "../definition/flag-tables.ts";
import { accessCommands } from "./access/commands.ts";
import { amqpCommands } from "./amqp/commands.ts";
import { backupCommands } from "./backup/commands.ts";
import { balancingCommands } from "./balancing/commands.ts";
import { benchCommands } from "./bench/commands.ts";
import { certCommands } from "./certificates/commands.ts";
import {
  drainFlags,
  healthFlags,
  partitionElectFlags,
  partitionListFlags,
  partitionMoveFlags,
} from "./cluster/cluster-flags.ts";
import { clusterConfigFlags } from "./cluster/config-flags.ts";
import { connectionCommands } from "./connection/commands.ts";
import { consumeFlags, dumpFlags } from "./consume/consume-flags.ts";
import { groupCommands } from "./group/commands.ts";
import { mirrorCommands } from "./mirror/commands.ts";
import { produceFlags } from "./produce/produce-flags.ts";
import { profileCommands } from "./profiles/commands.ts";
import { queueCommands } from "./queue/commands.ts";
import { jobCommands } from "./queue/job-commands.ts";
import { replayCommands } from "./replay/commands.ts";
import { scheduleCommands } from "./schedule/commands.ts";
import { schemaCommands } from "./schema/commands.ts";
import { serverFlags, serverSettingFlags } from "./server/server-flags.ts";
import { topicAlterFlags, topicCreateFlags, topicRemoveFlags, topicRestoreFlags } from "./topic/topic-flags.ts";
import { transactionCommands } from "./transaction/commands.ts";
import { dataDirFlags, resetFlags, upFlags } from "./up/local-cluster-flags.ts";

/** Flags that mean the same in every command. */
const shared = ["format", "bootstrap", "timeout"];
const topic = { usage: "<topic>", about: "The topic name" };
const segments = { usage: "<path>", isPath: true, about: "A partition directory, or one of its .log files" };

export const tree: readonly Command[] = [
  command({
    path: "server",
    about: "Run a broker in the foreground until SIGTERM or Ctrl-C",
    flags: { ...formatFlags, ...serverFlags, ...serverSettingFlags },
    shared: ["format", "config", ...Object.keys(serverSettingFlags)],
    example: "server --data-dir /var/lib/varve --listener 127.0.0.1:7070",
    load: () => import("./server/server.ts"),
  }),
  command({
    path: "up",
    about: "Run a local cluster, one process per node, until Ctrl-C",
    flags: { ...formatFlags, ...dataDirFlags, ...upFlags },
    shared: ["format"],
    example: "up --nodes 3 --detach",
    load: () => import("./up/up.ts"),
  }),
  command({
    path: "down",
    about: "Stop the cluster that varve up started, and keep its data",
    flags: { ...formatFlags, ...dataDirFlags },
    shared: ["format"],
    example: "down",
    load: () => import("./up/down.ts"),
  }),
  command({
    path: "reset",
    about: "Stop the cluster that varve up started, and delete its data",
    flags: { ...formatFlags, ...dataDirFlags, ...resetFlags },
    shared: ["format"],
    example: "reset --yes",
    load: () => import("./up/reset.ts"),
  }),
  command({
    path: "cluster info",
    about: "Show the cluster's id, active controller and size",
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags },
    shared,
    example: "cluster info",
    load: () => import("./cluster/cluster-info.ts"),
  }),
  command({
    path: "cluster health",
    about: "Check the cluster's health and suggest fixes",
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...healthFlags },
    shared,
    example: "cluster health --wait --timeout 1m",
    load: () => import("./cluster/cluster-health.ts"),
  }),
  command({
    path: "cluster nodes",
    about: "List the nodes with their leader and replica counts",
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags },
    shared,
    example: "cluster nodes",
    load: () => import("./cluster/cluster-nodes.ts"),
  }),
  ...balancingCommands,
  command({
    path: "cluster config",
    about: "Show or change topic defaults, the log level and other settings without a restart",
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...clusterConfigFlags },
    shared,
    example: "cluster config --set log.retention.ms=1d --yes",
    load: () => import("./cluster/cluster-config.ts"),
  }),
  command({
    path: "cluster drain",
    about: "Move leadership off a broker before stopping it",
    arguments: [{ usage: "<node>", about: "The node id" }],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...drainFlags },
    shared,
    example: "cluster drain 2 --timeout 1m",
    load: () => import("./cluster/cluster-drain.ts"),
  }),
  command({
    path: "cluster demote",
    about: "Take a node's leaderships and ISR seats, so that acks do not wait for it",
    arguments: [{ usage: "<node>", about: "The node id" }],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags },
    shared,
    example: "cluster demote 2",
    load: () => import("./cluster/cluster-demote.ts"),
  }),
  command({
    path: "cluster readmit",
    about: "End a node's demotion, or let a decommissioned node join again",
    arguments: [{ usage: "<node>", about: "The node id" }],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags },
    shared,
    example: "cluster readmit 2",
    load: () => import("./cluster/cluster-readmit.ts"),
  }),
  command({
    path: "cluster remove",
    about: "Remove a stopped node that has no replicas from the cluster and the controller quorum",
    arguments: [{ usage: "<node>", about: "The node id" }],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags },
    shared,
    example: "cluster remove 4",
    load: () => import("./cluster/cluster-remove.ts"),
  }),
  command({
    path: "controller add",
    about: "Add a running node to the controller quorum",
    arguments: [{ usage: "<node@host:port>", about: "The node id and its advertised cluster listener" }],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags },
    shared,
    example: "controller add 4@10.0.0.4:7071",
    load: () => import("./cluster/controller-add.ts"),
  }),
  command({
    path: "cluster id",
    about: "Generate a cluster.id for a new cluster",
    flags: { ...formatFlags },
    shared: ["format"],
    example: "cluster id",
    load: () => import("./cluster/cluster-id.ts"),
  }),
  command({
    path: "topic create",
    about: "Create a topic",
    arguments: [topic],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...topicCreateFlags },
    shared,
    example: "topic create orders --partitions 3 -c retention.ms=7d",
    load: () => import("./topic/topic-create.ts"),
  }),
  command({
    path: "topic list",
    alias: "ls",
    about: "List the topics",
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags },
    shared,
    example: "topic ls --format json",
    load: () => import("./topic/topic-list.ts"),
  }),
  command({
    path: "topic describe",
    alias: "desc",
    about: "Show a topic's partitions, offsets and settings",
    arguments: [topic],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags },
    shared,
    example: "topic desc orders",
    load: () => import("./topic/topic-describe.ts"),
  }),
  command({
    path: "topic alter",
    about: "Set or unset individual topic settings, or add partitions",
    arguments: [topic],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...topicAlterFlags },
    shared,
    example: "topic alter orders --set retention.ms=1d --unset segment.ms",
    load: () => import("./topic/topic-alter.ts"),
  }),
  command({
    path: "topic restore",
    about: "Rebuild a tiered topic from the object store, or list the topics there",
    arguments: [
      { usage: "[topic]", about: "Its name, id or CLUSTER/ID in the object store; without it, they are listed" },
    ],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...topicRestoreFlags },
    shared,
    example: "topic restore orders",
    load: () => import("./topic/topic-restore.ts"),
  }),
  command({
    path: "topic remove",
    alias: "rm",
    about: "Delete topics and all their records",
    arguments: [{ usage: "<topic...>", about: "The topic names" }],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...topicRemoveFlags },
    shared,
    example: "topic rm orders --yes",
    load: () => import("./topic/topic-remove.ts"),
  }),
  command({
    path: "partition list",
    alias: "ls",
    about: "List partitions with their leaders and in-sync replicas",
    arguments: [{ usage: "[topic]", about: "The topic name; all topics if omitted" }],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...partitionListFlags },
    shared,
    example: "partition ls --unhealthy",
    load: () => import("./partition/partition-list.ts"),
  }),
  command({
    path: "partition move",
    about: "Reassign a partition, or move all replicas off a node",
    arguments: [
      { usage: "[topic]", about: "The topic name; not with --from" },
      { usage: "[partition]", about: "The partition number; not with --from" },
    ],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...partitionMoveFlags },
    shared,
    example: "partition move orders 0 --to 2,3,4 --wait --timeout 10m",
    load: () => import("./partition/partition-move.ts"),
  }),
  command({
    path: "partition elect",
    about: "Run a preferred or unclean leader election",
    arguments: [
      { usage: "[topic]", about: "The topic name; all topics if omitted" },
      { usage: "[partition]", about: "The partition number; all partitions if omitted" },
    ],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...partitionElectFlags },
    shared,
    example: "partition elect orders",
    load: () => import("./partition/partition-elect.ts"),
  }),
  command({
    path: "partition verify",
    about: "Check that all replicas hold the same committed records",
    arguments: [{ usage: "[topic]", about: "The topic name; all topics if omitted" }],
    flags: { ...formatFlags, ...connectionFlags, ...timeoutFlags },
    shared,
    example: "partition verify orders --timeout 1m",
    load: () => import("./partition/partition-verify.ts"),
  }),
  command({
    path: "produce",
    about: "Store lines, JSON or CSV as records, from a file or a pipe",
    arguments: [
      topic,
      { usage: "[file]", isPath: true, about: "The input, plain or gzip; standard input if omitted or -" },
    ],
    flags: { ...formatFlags, ...connectionFlags, ...produceFlags },
    shared,
    example: "produce orders orders.csv --input csv --key-column customer",
    load: () => import("./produce/produce.ts"),
  }),
  command({
    path: "consume",
    about: "Write records to standard output",
    arguments: [topic],
    flags: { ...connectionFlags, ...consumeFlags, ...isolationFlags },
    shared,
    example: "consume orders --from -2h --follow --format json",
    load: () => import("./consume/consume.ts"),
  }),
  ...groupCommands,
  ...queueCommands,
  ...jobCommands,
  ...scheduleCommands,
  ...schemaCommands,
  ...amqpCommands,
  ...transactionCommands,
  ...connectionCommands,
  ...replayCommands,
  ...backupCommands,
  ...mirrorCommands,
  ...benchCommands,
  ...certCommands,
  ...accessCommands,
  ...profileCommands,
  command({
    path: "log dump",
    about: "Show the record batches in Varve or Kafka segment files, without a server",
    arguments: [segments],
    flags: { ...formatFlags, ...dumpFlags },
    shared: ["format"],
    example: "log dump .data/uA5065aQSy6PxPZ2NqQUlw-0 --records --count 10",
    load: () => import("./log/log-dump.ts"),
  }),
  command({
    path: "log verify",
    about: "Check Varve or Kafka segment files and their indexes, without a server",
    arguments: [segments],
    flags: { ...formatFlags },
    shared: ["format"],
    example: "log verify .data/uA5065aQSy6PxPZ2NqQUlw-0",
    load: () => import("./log/log-verify.ts"),
  }),
  command({
    path: "errors",
    about: "Explain an error code",
    arguments: [{ usage: "[code]", about: "An error name or number; all errors if omitted" }],
    flags: { ...formatFlags },
    shared: ["format"],
    example: "errors NOT_ENOUGH_REPLICAS",
    load: () => import("./about/errors.ts"),
  }),
  command({
    path: "version",
    about: "Print the versions of Varve and Node",
    flags: { ...formatFlags },
    shared: ["format"],
    example: "version --format json",
    load: () => import("./about/version.ts"),
  }),
];

/** Help text of the command groups. */
export const groups: Readonly<Record<string, string>> = {
  cluster: "Inspect the cluster and manage its nodes",
  topic: "Create, list, describe, change and delete topics",
  group: "Inspect consumer groups, and move or delete their offsets",
  queue: "Inspect, configure and pause queues, and redrive or purge their jobs",
  job: "Look up, cancel, retry or discard one job",
  schedule: "Write a record on a cron expression or at an interval",
  schema: "Register, check and list the schemas of records",
  amqp: "List exchanges and bindings, and import those of RabbitMQ",
  txn: "Inspect and abort transactions",
  connection: "List the connections of clients",
  controller: "Manage the controller quorum",
  partition: "List partitions, move and compare their replicas, and elect their leaders",
  replay: "Replay a range of a topic, and compare topics",
  backup: "Back up a running cluster, and restore it",
  mirror: "Copy a Kafka or Varve cluster at the same offsets, and take over from it",
  bench: "Measure the throughput and latency of a cluster",
  cert: "Create and inspect TLS certificates",
  user: "Create and delete users, and change their passwords",
  "user key": "Create, list and delete the access keys of SQS clients",
  acl: "Grant, deny and test permissions",
  quota: "Limit the throughput and connections of users",
  profile: "Save the connection settings of clusters",
  log: "Inspect segment files",
};
