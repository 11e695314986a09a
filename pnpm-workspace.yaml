packages:
  - packages/*
  - packages/*/*
  - test
  - bench

# One version of everything, pinned; every package.json says "catalog:". The root's "dependencies"
# repeat the versions, because npm reads them when it installs from a git URL.
catalog:
  "@arethetypeswrong/core": 0.18.5
  "@aws-sdk/client-s3": 3.1193.0
  "@aws-sdk/client-sns": 3.1183.0
  "@aws-sdk/client-sqs": 3.1193.0
  "@aws-sdk/client-sts": 3.1193.0
  "@aws-sdk/credential-provider-http": 3.973.2
  "@aws-sdk/credential-provider-ini": 3.974.2
  "@aws-sdk/credential-provider-web-identity": 3.973.2
  "@biomejs/biome": 2.6.8
  "@bufbuild/protobuf": 2.17.0
  "@confluentinc/schemaregistry": 1.10.1
  "@electric-sql/pglite": 0.6.4
  "@fastify/swagger": 9.9.5
  "@fastify/websocket": 11.3.8
  "@google-cloud/pubsub": 6.5.2
  "@grpc/grpc-js": 1.14.7
  "@grpc/proto-loader": 0.8.1
  "@kafkajs/confluent-schema-registry": 4.1.0
  "@marcbachmann/cel-js": 8.0.0
  "@nats-io/transport-node": 3.5.0
  "@nestjs/common": 12.7.2
  "@nestjs/core": 12.7.0
  "@node-rs/crc32": 1.10.8
  "@opentelemetry/api": 1.10.0
  "@opentelemetry/sdk-trace-node": 2.12.2
  "@peculiar/x509": 3.1.0
  "@platformatic/kafka": 2.12.1
  "@smithy/node-http-handler": 4.14.2
  "@smithy/signature-v4": 5.7.6
  "@socket.io/redis-adapter": 8.3.0
  "@stomp/stompjs": 7.5.0
  "@types/node": 26.6.6
  "@types/pg": 8.23.1
  "@types/ws": 8.18.2
  ajv: 8.20.0
  amqplib: 2.4.4
  arktype: 3.0.7
  avsc: 5.7.9
  aws4fetch: 1.0.20
  bullmq: 6.9.0
  commander: 15.1.0
  croner: 11.2.0
  csv-parse: 7.0.3
  diff: 10.0.1
  eventsource: 5.1.7
  fast-check: 4.10.2
  fastify: 5.12.10
  hdr-histogram-js: 3.0.1
  http-proxy-agent: 7.0.2
  https-proxy-agent: 7.0.6
  ioredis: 6.2.0
  jose: 6.3.1
  kafkajs: 2.2.4
  level: 10.0.0
  lz4-napi: 2.10.0
  mqtt: 5.17.0
  mqtt-packet: 10.0.0
  node: 26.10.0
  oidc-provider: 9.13.3
  openid-client: 6.9.1
  opentelemetry-api-1.0: npm:@opentelemetry/api@1.0.0
  pg: 8.23.1
  pg-boss: 12.40.0
  pino: 10.4.0
  playwright-core: 1.66.1
  preact: 11.3.0
  prom-client: 15.1.3
  protobufjs: 7.6.5
  protobufjs-cli: 1.3.3
  publint: 0.3.25
  rascal: 21.0.1
  re2js: 2.10.0
  redis: 6.4.0
  reflect-metadata: 0.2.2
  rhea: 3.0.5
  rolldown: 1.2.19
  rolldown-plugin-dts: 0.30.2
  snappy: 7.4.4
  socket.io: 4.8.4
  socket.io-adapter: 2.5.9
  socket.io-client: 4.8.4
  sqs-consumer: 15.0.3
  testcontainers: 12.2.2
  typescript: 7.0.2
  uplot: 1.6.32
  valibot: 1.6.0
  vitest: 5.1.1
  yaml: 2.9.1
  zeromq: 6.8.0
  zod: 4.6.7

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
  protobufjs: 7.6.5
