// Contract test suites that every implementation of a port must pass.

export * from "./clock-contract.ts";
export * from "./compression-contract.ts";
export * from "./disk-contract.ts";
export * from "./entropy-contract.ts";
export * from "./key-value-store-contract.ts";
export * from "./network-contract.ts";
export * from "./object-store-contract.ts";
export * from "./rig.ts";
export * from "./tcp-contract.ts";
export * from "./token-endpoints.ts";
