// A NestJS module for Varve. See docs/nestjs.md.

export { OnJob, OnRecord, type OnRecordOptions } from "./decorators.ts";
export { VarveHealth, type VarveHealthResult } from "./health.ts";
export { VarveModule, type VarveModuleAsyncOptions } from "./module.ts";
export type { VarveModuleOptions } from "./options.ts";
export { InjectQueue, type QueueOf } from "./queues.ts";
