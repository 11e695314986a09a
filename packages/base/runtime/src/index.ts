// Ports: the interfaces for all I/O, implemented in `@varve/runtime/node` and `@varve/sim`.

// For the replay library, which has no other use for the model.
export { brandClass } from "@varve/model";
export { formatAddress, splitAddress } from "./address.ts";
export * from "./backoff.ts";
export * from "./bulk-copy.ts";
export * from "./clock.ts";
export * from "./disk.ts";
export * from "./entropy.ts";
export * from "./fifo.ts";
export * from "./file-names.ts";
export * from "./hashing.ts";
export * from "./http-post.ts";
export * from "./key-value-store.ts";
export * from "./keyed-mutex.ts";
export * from "./leases.ts";
export * from "./logger.ts";
export * from "./mappings.ts";
export * from "./memory-pool.ts";
export * from "./metrics.ts";
export * from "./network.ts";
export * from "./object-store.ts";
export * from "./ports.ts";
export * from "./retry.ts";
export * from "./semaphore.ts";
export * from "./silence-detector.ts";
export * from "./slab-pool.ts";
export * from "./steps.ts";
export * from "./task.ts";
export * from "./tcp.ts";
export * from "./throttled-logger.ts";
export * from "./time-slicer.ts";
export * from "./tls.ts";
export * from "./until-aborted.ts";
