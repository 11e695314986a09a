// PostgreSQL in the NestJS module: the relay, sinks and outages. It needs @varve/postgres. See docs/nestjs.md.

export { OnSink, type OnSinkOptions } from "./on-sink.ts";
export { type PostgresOptions, postgres } from "./postgres.ts";
