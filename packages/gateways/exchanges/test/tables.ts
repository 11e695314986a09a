// The tables whose rows the isolation test calls.

export {
  comparedQueueArguments,
  consumerTimeoutArgument,
  streamArguments,
} from "../src/topology/arguments.ts";
