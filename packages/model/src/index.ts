// Types that every package shares: ids, offsets, errors and settings. No I/O or dependencies.

export * from "./address.ts";
export * from "./compression.ts";
export { inertTopicConfigTable } from "./config/inert-topic-config.ts";
export * from "./config/property.ts";
export * from "./config/queue-config.ts";
export * from "./config/server-config.ts";
export * from "./config/topic-config.ts";
export * from "./config/units.ts";
export * from "./crc32c.ts";
export * from "./errors.ts";
export * from "./feature-levels.ts";
export * from "./generation.ts";
export * from "./groups.ts";
export * from "./ids.ts";
export * from "./internal-topics.ts";
export * from "./invariant.ts";
export * from "./listeners.ts";
export * from "./offset.ts";
export * from "./queues.ts";
export * from "./security/acl.ts";
export * from "./security/ip-address.ts";
export * from "./security/node-uri.ts";
export * from "./security/principal.ts";
export * from "./security/quota.ts";
export * from "./security/user.ts";
export * from "./topic-name.ts";
export * from "./transactions.ts";
