// The public names of transactions.

export type { Pipeline, PipelineHandler, PipelineOptions, TransactionBody, TransactionOptions } from "./options.ts";
