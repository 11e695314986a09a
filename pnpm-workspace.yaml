packages:
  - packages/*
  - packages/*/*
  - test
  - bench

# One version of everything, pinned; every package.json says "catalog:". The root's "dependencies"
# repeat the versions, because npm reads them when it installs from a git URL.
catalog:
  "@arethetypeswrong/core": 0.18.5
  "@aws-sdk/client-s3": 3.1203.0
  "@aws-sdk/client-sns": 3.1197.0
  "@aws-sdk/client-sqs": 3.1197.0
  "@aws-sdk/client-sts": 3.1203.0
  "@aws-sdk/credential-provider-http": 3.973.7
  "@aws-sdk/credential-provider-ini": 3.974.8
  "@aws-sdk/credential-provider-web-identity": 3.973.7
  "@biomejs/biome": 2.6.13
  "@bufbuild/protobuf": 2.17.0
  "@confluentinc/schemaregistry": 1.10.1
  "@electric-sql/pglite": 0.6.4
  "@event-driven-io/emmett": 0.42.5
  "@event-driven-io/emmett-postgresql": 0.42.5
  "@fastify/swagger": 9.10.0
  "@fastify/websocket": 11.3.8
  "@google-cloud/pubsub": 6.5.4
  "@grpc/grpc-js": 1.14.7
  "@grpc/proto-loader": 0.8.1
  "@kafkajs/confluent-schema-registry": 4.1.0
  "@marcbachmann/cel-js": 8.0.1
  "@nats-io/transport-node": 3.5.0
  "@nestjs/common": 12.9.0
  "@nestjs/core": 12.9.0
  "@nestjs/testing": 12.9.0
  "@node-rs/crc32": 1.10.8
  "@opentelemetry/api": 1.10.0
  "@opentelemetry/sdk-trace-node": 2.12.2
  "@peculiar/x509": 3.2.0
  "@platformatic/kafka": 2.20.0
  "@prometheus-io/client": 0.16.1
  "@smithy/node-http-handler": 4.15.0
  "@smithy/signature-v4": 5.9.0
  "@socket.io/redis-adapter": 8.3.0
  "@stomp/stompjs": 7.5.0
  "@types/node": 26.6.13
  "@types/pg": 8.23.1
  "@types/ws": 8.18.2
  ajv: 8.21.0
  amqplib: 2.4.6
  arktype: 3.0.11
  avsc: 5.7.9
  aws4fetch: 1.0.20
  bullmq: 6.9.14
  commander: 15.1.0
  croner: 11.2.3
  csv-parse: 7.0.3
  diff: 10.0.1
  drizzle-orm: 0.45.4
  eventsource: 5.1.9
  fast-check: 5.0.1
  fastify: 5.12.10
  flatqueue: 3.1.0
  hdr-histogram-js: 3.0.1
  http-proxy-agent: 9.1.1
  https-proxy-agent: 9.1.2
  ioredis: 6.2.0
  jose: 6.3.3
  kafkajs: 2.2.4
  knex: 3.3.0
  kysely: 0.29.10
  level: 10.0.0
  lru-cache: 11.6.15
  lz4-napi: 2.10.0
  mqtt: 5.18.1
  mqtt-packet: 10.0.0
  node: 26.15.1
  oidc-provider: 9.17.0
  openid-client: 6.9.1
  opentelemetry-api-1.0: npm:@opentelemetry/api@1.0.0
  pg: 8.23.1
  pg-boss: 12.45.0
  pino: 10.4.0
  playwright-core: 1.66.1
  postgres: 4.4.0
  preact: 11.3.0
  # Version 8 rejects or alters a short string with an unpaired surrogate, which stored metadata may hold.
  # The releases up to 0.5.0, which the upgrade tests run, load it.
  prom-client: 15.1.3
  # @grpc/proto-loader needs version 7 too.
  protobufjs: 7.6.6
  publint: 0.3.25
  rascal: 21.0.1
  re2js: 2.14.0
  redis: 6.4.0
  reflect-metadata: 0.2.2
  rhea: 3.0.5
  rolldown: 1.6.0
  rolldown-plugin-dts: 0.31.3
  snappy: 7.4.4
  socket.io: 4.8.4
  socket.io-adapter: 2.5.9
  socket.io-client: 4.8.4
  sqs-consumer: 15.0.5
  testcontainers: 12.2.4
  typeorm: 1.1.4
  typescript: 7.1.2
  uplot: 1.6.32
  valibot: 1.6.0
  vitest: 5.1.2
  yaml: 2.9.1
  zeromq: 6.8.0
  zod: 4.7.4

# The launcher runs the pnpm that package.json names; pnpm itself need neither check that nor lock its own packages.
pmOnFail: ignore

allowBuilds:
  node: true
  protobufjs: false
  classic-level: false
  core-js-pure: false
  esbuild: false
  cpu-features: false
  ssh2: false
  msgpackr-extract: false
  zeromq: false

overrides:
  protobufjs: 7.6.6

# These were under a day old when they were pinned, which pnpm otherwise refuses. Drop them with the next upgrade.
minimumReleaseAgeExclude:
  - "@aws-sdk/core@3.982.7"
  - "@aws-sdk/credential-provider-env@3.972.97"
  - "@aws-sdk/credential-provider-http@3.973.7"
  - "@aws-sdk/credential-provider-ini@3.974.8"
  - "@aws-sdk/credential-provider-login@3.973.7"
  - "@aws-sdk/credential-provider-process@3.972.97"
  - "@aws-sdk/credential-provider-sso@3.974.7"
  - "@aws-sdk/credential-provider-web-identity@3.973.7"
  - "@aws-sdk/nested-clients@3.998.15"
  - "@aws-sdk/signature-v4-multi-region@3.996.58"
  - "@aws-sdk/token-providers@3.1204.0"
  - "@aws-sdk/types@3.975.5"
  - "@aws-sdk/xml-builder@3.972.49"
  - "@google-cloud/pubsub@6.5.4"
  - zod@4.7.4
  - lru-cache@11.6.15

permissions:
  arktype:
    skills: false
