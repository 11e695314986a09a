access.control: {"pattern":"^(off|permissive|enforce)$","form":"one of off, permissive, enforce"}
advertised.cluster.listener: {}
advertised.kafka.listener: {}
advertised.listener: {}
advertised.pulsar.external.listener: {}
advertised.pulsar.listener: {}
allow.everyone.if.no.acl.found: {"pattern":"^(true|false|1|0)$","form":"true or false"}
amqp.auto.create.queues: {"pattern":"^(true|false|1|0)$","form":"true or false"}
amqp.auto.create.virtual.hosts: {"pattern":"^(true|false|1|0)$","form":"true or false"}
amqp.listener: {}
amqp.message.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"1024","max":"12000000"}
audit.log.file: {}
auto.balance.enable: {"pattern":"^(true|false|1|0)$","form":"true or false"}
auto.balance.join.delay.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1000","max":"2592000000"}
auto.balance.lost.delay.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1000","max":"2592000000"}
auto.balance.throttle.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"0","max":"9223372036854775807"}
auto.create.topics.enable: {"pattern":"^(true|false|1|0)$","form":"true or false"}
auto.demotion.enable: {"pattern":"^(true|false|1|0)$","form":"true or false"}
auto.leader.rebalance.enable: {"pattern":"^(true|false|1|0)$","form":"true or false"}
backup.max.age.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"31536000000"}
broker.heartbeat.interval.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"10","max":"60000"}
broker.host: {}
broker.port.step: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"10000"}
broker.rack: {}
broker.session.timeout.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"100","max":"600000"}
broker.silence.timeout.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"600000"}
brokers: {}
catalog.topic.num.partitions: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"64"}
catalog.topic.replication.factor: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"32767"}
catalog.topic.segment.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"4096","max":"1073741824"}
cluster.id: {}
cluster.listener: {}
compression.type: {"pattern":"^(producer|uncompressed|gzip|snappy|lz4|zstd)$","form":"one of producer, uncompressed, gzip, snappy, lz4, zstd"}
connection.streams: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"100000"}
connections: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"1000000"}
connections.max.idle.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1000","max":"9223372036854775807"}
console.oidc.ca.file: {}
console.oidc.client.id: {}
console.oidc.client.secret.file: {}
console.oidc.discovery.url: {}
console.oidc.endpoint.origins: {}
console.oidc.group.principals: {}
console.oidc.groups.claim.name: {}
console.oidc.issuer: {}
console.oidc.person.claim.name: {}
console.oidc.redirect.url: {}
console.oidc.scopes: {}
console.oidc.session.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1000","max":"43200000"}
controller.quorum.election.timeout.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"50","max":"60000"}
controller.quorum.voters: {}
data.dir: {}
data.path: {"pattern":"^(auto|native|portable)$","form":"one of auto, native, portable"}
default.replication.factor: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"32767"}
disk.free.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"0","max":"9223372036854775807"}
feature.level.max: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"8","max":"32767"}
follower.reads.enable: {"pattern":"^(true|false|1|0)$","form":"true or false"}
follower.reads.old.clients.enable: {"pattern":"^(true|false|1|0)$","form":"true or false"}
follower.replication.throttled.rate: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"1","max":"9223372036854775807"}
gateway.allowed.hosts: {}
gateway.allowed.origins: {}
gateway.connections: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"10000000"}
gateway.listener: {}
gateway.routes: {}
gateway.trusted.proxies: {}
group.consumer.max.size: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"10000"}
group.share.lock.expiry: {"pattern":"^(excuse|count)$","form":"one of excuse, count"}
http.listener: {}
insecure: {"pattern":"^(true|false|1|0)$","form":"true or false"}
journal.file.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"65536","max":"1073741824"}
journal.files: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"2","max":"64"}
journal.waiting.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"65536","max":"1073741824"}
kafka.list.internal.topics: {"pattern":"^(true|false|1|0)$","form":"true or false"}
kafka.listener: {}
leader.replication.throttled.rate: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"1","max":"9223372036854775807"}
listener: {}
log.cleaner.backoff.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1","max":"86400000"}
log.cleaner.dedupe.buffer.size: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"1024","max":"1073741824"}
log.cleaner.delete.retention.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"9223372036854775807"}
log.cleaner.max.compaction.lag.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1","max":"9223372036854775807"}
log.cleaner.min.cleanable.ratio: {"pattern":"^(([0-9]+([.][0-9]*)?|[.][0-9]+)([eE]-?[0-9]+)?)$","form":"a decimal number from 0 to 1","min":"0","max":"1"}
log.cleaner.min.compaction.lag.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"9223372036854775807"}
log.cleanup.policy: {"pattern":"^(\\s*(compact|delete)\\s*(,\\s*(compact|delete)\\s*)*)?$","form":"a comma-separated list of compact, delete"}
log.durability: {"pattern":"^(fsync|replicated)$","form":"one of fsync, replicated"}
log.flush.interval.messages: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"9223372036854775807"}
log.flush.interval.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"9223372036854775807"}
log.index.interval.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"0","max":"2147483647"}
log.index.size.max.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"24","max":"104857600"}
log.level: {"pattern":"^(debug|info|warn|error)$","form":"one of debug, info, warn, error"}
log.message.timestamp.after.max.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"9223372036854775807"}
log.message.timestamp.before.max.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"9223372036854775807"}
log.message.timestamp.type: {"pattern":"^(CreateTime|LogAppendTime)$","form":"one of CreateTime, LogAppendTime"}
log.retention.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"-1","max":"9223372036854775807"}
log.retention.check.interval.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1","max":"86400000"}
log.retention.hours: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"-1","max":"2147483647"}
log.retention.minutes: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"-1","max":"2147483647"}
log.retention.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"-1","max":"9223372036854775807"}
log.retention.strict: {"pattern":"^(true|false|1|0)$","form":"true or false"}
log.roll.hours: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"2147483647"}
log.roll.jitter.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"9223372036854775807"}
log.roll.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1","max":"9223372036854775807"}
log.segment.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"4096","max":"2147483647"}
management.listener: {}
memory.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"0","max":"9223372036854775807"}
memory.pool.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"16777216","max":"68719476736"}
message.max.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"61","max":"12582912"}
min.insync.replicas: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"32767"}
mirror.allowed.hosts: {}
mqtt.copy.per.identifier: {"pattern":"^(true|false|1|0)$","form":"true or false"}
mqtt.inflight.messages: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"4096"}
mqtt.keep.alive.max.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"65535000"}
mqtt.listener: {}
mqtt.retained.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"1024","max":"2147483648"}
mqtt.retained.messages: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"2500000"}
mqtt.session.expiry.max.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"4294967295000"}
mqtt.sessions.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"1000000","max":"2147483648"}
nats.listener: {}
node.id: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"0","max":"2147483647"}
num.partitions: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"10000"}
offsets.retention.check.interval.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1","max":"86400000"}
offsets.retention.minutes: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"0","max":"2147483647"}
offsets.topic.num.partitions: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"1000"}
offsets.topic.replication.factor: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"32767"}
offsets.topic.segment.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"4096","max":"1073741824"}
open.files: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"16","max":"1000000"}
producer.id.expiration.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1","max":"9223372036854775807"}
pubsub.listener: {}
pubsub.push.allowed.hosts: {}
pulsar.external.listener: {}
pulsar.http.listener: {}
pulsar.listener: {}
pulsar.shared.batches: {"pattern":"^(true|false|1|0)$","form":"true or false"}
redis.listener: {}
registry.listener: {}
remote.storage.addressing: {"pattern":"^(auto|path|virtual)$","form":"one of auto, path, virtual"}
remote.storage.class: {}
remote.storage.credentials.file: {}
remote.storage.encryption: {"pattern":"^(default|AES256|aws:kms|aws:kms:dsse)$","form":"one of default, AES256, aws:kms, aws:kms:dsse"}
remote.storage.endpoint: {}
remote.storage.instance.metadata.url: {}
remote.storage.kms.key.id: {}
remote.storage.part.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"5242880","max":"2147483648"}
remote.storage.proxy.url: {}
remote.storage.region: {}
remote.storage.url: {}
replica.alter.log.dirs.io.max.bytes.per.second: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"0","max":"9223372036854775807"}
replica.lag.time.max.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"100","max":"600000"}
roles: {"pattern":"^(\\s*(broker|controller)\\s*(,\\s*(broker|controller)\\s*)*)?$","form":"a comma-separated list of broker, controller"}
sasl.enabled.mechanisms: {"pattern":"^(\\s*(SCRAM-SHA-256|SCRAM-SHA-512|PLAIN|OAUTHBEARER)\\s*(,\\s*(SCRAM-SHA-256|SCRAM-SHA-512|PLAIN|OAUTHBEARER)\\s*)*)?$","form":"a comma-separated list of SCRAM-SHA-256, SCRAM-SHA-512, PLAIN, OAUTHBEARER"}
sasl.oauthbearer.audience.claim.name: {}
sasl.oauthbearer.expected.audience: {}
sasl.oauthbearer.expected.issuer: {}
sasl.oauthbearer.jwks.endpoint.ca.file: {}
sasl.oauthbearer.jwks.endpoint.url: {}
sasl.oauthbearer.sub.claim.name: {}
scrub.bytes.per.second: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"0","max":"1073741824"}
share.coordinator.state.topic.num.partitions: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"1000"}
share.coordinator.state.topic.replication.factor: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"32767"}
share.coordinator.state.topic.segment.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"4096","max":"1073741824"}
shutdown.grace.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"0","max":"900000"}
sqs.listener: {}
sqs.strict: {"pattern":"^(true|false|1|0)$","form":"true or false"}
stomp.listener: {}
stomp.server.names: {}
super.user.password.file: {}
super.users: {}
tail.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"0","max":"17179869184"}
tls.ca.file: {}
tls.cert.file: {}
tls.client.ca.file: {}
tls.cluster.cert.file: {}
tls.cluster.key.file: {}
tls.key.file: {}
tls.required: {"pattern":"^(true|false|1|0)$","form":"true or false"}
transaction.max.timeout.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1","max":"2147483647"}
transaction.state.log.num.partitions: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"256"}
transaction.state.log.replication.factor: {"pattern":"^(-?[0-9]+)$","form":"a whole number","min":"1","max":"32767"}
transaction.state.log.segment.bytes: {"pattern":"^(-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB]))$","form":"a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB","min":"4096","max":"1073741824"}
transactional.id.expiration.ms: {"pattern":"^(-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+))$","form":"a whole number of milliseconds or a duration such as 30s, 1h30m or 7d","min":"1","max":"2147483647"}
unclean.leader.election.enable: {"pattern":"^(true|false|1|0)$","form":"true or false"}
zeromq.jobs.topic: {}
zeromq.listener: {}
zeromq.queue.listeners: {}
