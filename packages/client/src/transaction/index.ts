// The public names of transactions.

export { CommitUnknownError } from "./errors.ts";
export {
  type Pipeline,
  type PipelineHandler,
  type PipelineOptions,
  type PipelineTransaction,
  pipelineBounds,
  type Transaction,
  type TransactionBody,
  type TransactionOptions,
  transactionBounds,
} from "./options.ts";
