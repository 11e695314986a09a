// The conformance suite for `PartitionLog` implementations.

export { type LogRig, type LogStage, logContract } from "./log-contract.ts";
