// The public names of transactions.

export { CommitUnknownError } from "./errors.ts";
export type {
  Pipeline,
  PipelineHandler,
  PipelineOptions,
  PipelineTransaction,
  Transaction,
  TransactionBody,
  TransactionOptions,
} from "./options.ts";
export type { StateDefinition } from "./pipeline-extension.ts";
