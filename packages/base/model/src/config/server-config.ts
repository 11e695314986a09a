// Server settings. The file key `node.id` is also `VARVE_NODE_ID` and `--node-id`.

import { supportedFeatureLevels } from "../feature-levels.ts";
import { balanceConfigTable } from "./balance-config.ts";
import { coordinatorConfigTable } from "./coordinator-config.ts";
import { mirrorHostsTable } from "./mirror-config.ts";
import { objectStoreConfigTable } from "./object-store-config.ts";
import type { Table, Values } from "./property.ts";
import { protocolConfigTable } from "./protocol-config.ts";
import { securityConfigTable } from "./security-config.ts";
import { throttleConfigTable } from "./throttle-config.ts";
import { coarseDurationsTable, topicDefaultsTable } from "./topic-defaults.ts";

const generalConfigTable = {
  "node.id": {
    type: "count",
    default: 1,
    min: 0,
    max: 2_147_483_647,
    restart: true,
    about: "Unique id of this node. It must never change or be reused.",
  },
  "cluster.id": {
    type: "text",
    default: "",
    restart: true,
    about: "Cluster id, a 22-character UUID. If empty, it is read from the data directory or generated.",
  },
  roles: {
    type: "list",
    choices: ["broker", "controller"],
    default: ["broker", "controller"],
    restart: true,
    about: "Whether the node is a broker, a controller, or both.",
  },
  brokers: {
    type: "text",
    default: "1",
    restart: true,
    about:
      "Broker processes on this node, to use several cores: 1 to 64, or auto for one per 1.5 cores and 1 GiB of memory. Memory and connection limits apply to each.",
  },
  "broker.port.step": {
    type: "count",
    default: 100,
    min: 1,
    max: 10_000,
    restart: true,
    about:
      "With several brokers, each one's SDK, Kafka, Pulsar and cluster ports are this far above the previous one's.",
  },
  "data.dir": {
    type: "text",
    default: ".data",
    restart: true,
    about: "Directory for all persistent data; created if missing.",
  },
  "data.path": {
    type: "choice",
    choices: ["auto", "native", "portable"],
    default: "auto",
    restart: true,
    about:
      "How stored batches reach sockets. `native` uses mmap and sendfile, and needs Linux and Node 26; `portable` copies them; `auto` prefers `native`.",
  },
  listener: {
    type: "list",
    default: ["127.0.0.1:7070"],
    restart: true,
    about: "host:port to listen on for clients, one per client network. Port 0 picks a free port.",
  },
  "advertised.listener": {
    type: "list",
    default: [],
    restart: true,
    about:
      "host:port advertised to the clients of each listener, in the same order. Defaults to the listeners' addresses.",
  },
  "kafka.listener": {
    type: "list",
    default: [],
    restart: true,
    about: "host:port to listen on for Kafka clients, one per client network. Empty disables the Kafka protocol.",
  },
  "advertised.kafka.listener": {
    type: "list",
    default: [],
    restart: true,
    about:
      "host:port advertised to the clients of each kafka.listener, in the same order. Defaults to the listeners' addresses.",
  },
  "gateway.listener": {
    type: "text",
    default: "",
    restart: true,
    about: "host:port for the HTTP API, live streams and the console. Empty disables them.",
  },
  "gateway.allowed.hosts": {
    type: "list",
    default: [],
    restart: true,
    about:
      "More host names under which callers need no login: for gateway.listener and /metrics, and for a GET to sqs.listener, pubsub.listener, registry.listener or management.listener. IP addresses and localhost always work.",
  },
  "gateway.allowed.origins": {
    type: "list",
    default: [],
    restart: true,
    about: "Other web sites whose pages may use gateway.listener, as in https://app.example.com.",
  },
  "gateway.trusted.proxies": {
    type: "list",
    default: [],
    restart: true,
    about:
      "IP addresses or CIDR ranges of the proxies whose X-Forwarded-For, -Host, -Proto and -Prefix headers gateway.listener uses. SQS policies use their -Proto.",
  },
  "controller.quorum.voters": {
    type: "list",
    default: [],
    restart: true,
    about:
      "Initial controllers, each as id@host:port of its cluster.listener. If empty, the node runs as a single-node cluster.",
  },
  "cluster.listener": {
    type: "text",
    default: "127.0.0.1:7071",
    restart: true,
    about: "host:port to listen on for other nodes. Opened only with controller.quorum.voters or several brokers.",
  },
  "advertised.cluster.listener": {
    type: "text",
    default: "",
    restart: true,
    about: "host:port advertised to other nodes. Defaults to cluster.listener; required if that is 0.0.0.0 or [::].",
  },
  "broker.host": {
    type: "text",
    default: "",
    restart: true,
    about:
      "Name of the machine, if several brokers share one. A partition's replicas go to different machines when possible.",
  },
  "broker.rack": {
    type: "text",
    default: "",
    restart: true,
    about: "The broker's rack or zone. A partition's replicas are spread across racks.",
  },
  "broker.session.timeout.ms": {
    type: "ms",
    default: 6_000,
    min: 100,
    max: 600_000,
    restart: true,
    about:
      "The controller fences a broker after this long without a heartbeat. A process exit is detected immediately.",
  },
  "broker.silence.timeout.ms": {
    type: "ms",
    default: 1_000,
    min: 0,
    max: 600_000,
    restart: true,
    about:
      "A broker that responds to nothing for this long leaves the ISRs and loses its leaderships, where min.insync.replicas holds without it. 0 waits for broker.session.timeout.ms.",
  },
  "broker.heartbeat.interval.ms": {
    type: "ms",
    default: 1_000,
    min: 10,
    max: 60_000,
    restart: true,
    about: "Interval between heartbeats to the controller. Must be less than half of broker.session.timeout.ms.",
  },
  "auto.demotion.enable": {
    type: "boolean",
    default: true,
    restart: false,
    about:
      "Demote a broker whose disk, CPU, links or clock are degraded, until it has recovered. If false, health still names the broker.",
  },
  "auto.leader.rebalance.enable": {
    type: "boolean",
    default: true,
    restart: false,
    about: "Return leadership to a partition's first replica a few seconds after it rejoins the ISR.",
  },
  "controller.quorum.election.timeout.ms": {
    type: "ms",
    default: 500,
    min: 50,
    max: 60_000,
    restart: true,
    about:
      "A controller starts an election after one to two times this long without a message from the active controller.",
  },
  "replica.lag.time.max.ms": {
    type: "ms",
    default: 10_000,
    min: 100,
    max: 600_000,
    restart: true,
    about: "A follower leaves the ISR if its log on disk has not caught up with the leader for this long.",
  },
  "http.listener": {
    type: "text",
    default: "127.0.0.1:9644",
    restart: true,
    about: "host:port for /metrics, /healthz, /livez, /readyz and /stopz. Empty disables them.",
  },
  insecure: {
    type: "boolean",
    default: false,
    restart: true,
    about: "Allow non-loopback listeners although TLS is not required or access.control is not enforce.",
  },
  "log.level": {
    type: "choice",
    choices: ["debug", "info", "warn", "error"],
    default: "info",
    restart: false,
    about: "Minimum level of log lines.",
  },
  "auto.create.topics.enable": {
    type: "boolean",
    default: false,
    restart: false,
    about: "Create a missing topic when a Kafka client asks for its metadata. The SDK and the CLI are not affected.",
  },
  "kafka.list.internal.topics": {
    type: "boolean",
    default: true,
    restart: false,
    about: "Include the internal topics when a Kafka client lists all topics, as Kafka does.",
  },
  "group.share.lock.expiry": {
    type: "choice",
    choices: ["excuse", "count"],
    default: "excuse",
    restart: false,
    about: "Default of the queue setting share.lock.expiry.",
  },
  "follower.reads.enable": {
    type: "boolean",
    default: true,
    restart: false,
    about: "Let a consumer that names its rack read from a follower in that rack. If false, leaders serve all reads.",
  },
  "follower.reads.old.clients.enable": {
    type: "boolean",
    default: false,
    restart: false,
    about:
      "Also redirect Kafka clients below Fetch v14, such as kafkajs. They may stall for 5 minutes if their follower is killed.",
  },
  "num.partitions": {
    type: "count",
    default: 1,
    min: 1,
    max: 10_000,
    restart: false,
    about: "Default partition count of new topics.",
  },
  "default.replication.factor": {
    type: "count",
    default: 3,
    min: 1,
    max: 32_767,
    restart: false,
    about: "Default replication factor of new topics, capped at the number of nodes with a broker.",
  },
  "journal.files": {
    type: "count",
    default: 8,
    min: 2,
    max: 64,
    restart: true,
    about: "Number of files in the journal ring.",
  },
  "journal.file.bytes": {
    type: "bytes",
    default: 33_554_432,
    min: 65_536,
    max: 1_073_741_824,
    restart: true,
    about: "Size to which journal files grow under load, from 1 MiB. The first file does not grow.",
  },
  "journal.waiting.bytes": {
    type: "bytes",
    default: 33_554_432,
    min: 65_536,
    max: 1_073_741_824,
    restart: true,
    about: "Backpressure starts when this many bytes are waiting for fsync. The default shrinks below 2 GiB of memory.",
  },
  "tail.bytes": {
    type: "bytes",
    default: 16_777_216,
    min: 0,
    max: 17_179_869_184,
    restart: true,
    about:
      "Size of the in-memory cache of the newest batches, shared by all partitions. The default shrinks below 2 GiB of memory.",
  },
  "open.files": {
    type: "count",
    default: 4096,
    min: 16,
    max: 1_000_000,
    restart: true,
    about: "Maximum number of segment files kept open for reading; reduced under a low ulimit -n.",
  },
  "disk.free.bytes": {
    type: "bytes",
    default: 268_435_456,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: true,
    about: "Writes are rejected while free disk space is below this.",
  },
  "log.retention.check.interval.ms": {
    type: "ms",
    default: 300_000,
    min: 1,
    max: 86_400_000,
    restart: true,
    about:
      "How often retention checks for segments to delete. At 5m or less, a log that is 8 MiB over `retention.bytes` is also checked when it rolls.",
  },
  "log.cleaner.backoff.ms": {
    type: "ms",
    default: 15_000,
    min: 1,
    max: 86_400_000,
    restart: true,
    about: "How long the log cleaner sleeps when no partition needs compaction.",
  },
  "log.cleaner.dedupe.buffer.size": {
    type: "bytes",
    default: 33_554_432,
    min: 1024,
    max: 1_073_741_824,
    restart: true,
    about:
      "Maximum size of the log cleaner's key map; a partition with more new keys than fit spills them to disk. The default shrinks below 2 GiB of memory.",
  },
  "producer.id.expiration.ms": {
    type: "ms",
    default: 86_400_000,
    min: 1,
    max: 9_007_199_254_740_991,
    restart: true,
    about: "A producer's idempotence state expires after this long without a write.",
  },
  "scrub.bytes.per.second": {
    type: "bytes",
    default: 1_048_576,
    min: 0,
    max: 1_073_741_824,
    restart: true,
    about: "Rate at which old segments are checked for corruption in the background. 0 disables the check.",
  },
  "memory.bytes": {
    type: "bytes",
    default: 0,
    min: 0,
    max: 9_007_199_254_740_991,
    restart: true,
    about:
      "Memory for all of this node's processes, which sizes its budget and caches. 0 takes the lowest limit of its cgroups, or else the machine's memory.",
  },
  "memory.pool.bytes": {
    type: "bytes",
    default: 67_108_864,
    min: 16_777_216,
    max: 68_719_476_736,
    restart: true,
    about: "Memory for in-flight requests, shared by all clients. The default shrinks below 2 GiB of memory.",
  },
  connections: {
    type: "count",
    default: 10_000,
    min: 1,
    max: 1_000_000,
    restart: true,
    about:
      "Maximum number of gRPC connections, and of Kafka connections. Further Kafka connections are closed, and gRPC streams rejected.",
  },
  "connections.max.idle.ms": {
    type: "ms",
    default: 600_000,
    min: 1_000,
    max: 9_007_199_254_740_991,
    restart: true,
    about: "A Kafka connection is closed after this long without a request. Checked every 10 seconds.",
  },
  "connection.streams": {
    type: "count",
    default: 100,
    min: 1,
    max: 100_000,
    restart: true,
    about: "Maximum number of open streams per gRPC connection.",
  },
  "feature.level.max": {
    type: "count",
    default: 32_767,
    min: supportedFeatureLevels.min as number,
    max: 32_767,
    restart: true,
    about:
      "The cluster's feature level is not raised above this. Set it to the current level during an upgrade to keep rollback possible.",
  },
  "shutdown.grace.ms": {
    type: "ms",
    default: 30_000,
    min: 0,
    max: 900_000,
    restart: true,
    about: "How long shutdown waits until the node is safe to stop, and then for in-flight requests.",
  },
  "backup.max.age.ms": {
    type: "ms",
    default: 90_000_000,
    min: 0,
    max: 31_536_000_000,
    restart: false,
    about: "Health warns if the cluster has been backed up, but not for this long. 0 turns the warning off.",
  },
} as const;
generalConfigTable satisfies Table;

export const serverConfigTable: typeof generalConfigTable &
  typeof protocolConfigTable &
  typeof coordinatorConfigTable &
  typeof securityConfigTable &
  typeof objectStoreConfigTable &
  typeof mirrorHostsTable &
  typeof balanceConfigTable &
  typeof topicDefaultsTable &
  typeof coarseDurationsTable &
  typeof throttleConfigTable = {
  ...generalConfigTable,
  ...protocolConfigTable,
  ...coordinatorConfigTable,
  ...securityConfigTable,
  ...objectStoreConfigTable,
  ...mirrorHostsTable,
  ...balanceConfigTable,
  ...topicDefaultsTable,
  ...coarseDurationsTable,
  ...throttleConfigTable,
};

export type ServerConfigKey = keyof typeof serverConfigTable;
export type ServerConfig = Values<typeof serverConfigTable>;
