// The options and callbacks of `transaction` and `pipeline`.

export type TransactionBody<T> = (tx: never) => T | Promise<T>;
export type PipelineHandler = (record: never, tx: never) => unknown;

export interface TransactionOptions {
  readonly id?: string | undefined;
}

export interface PipelineOptions {
  readonly id: string;
}

export type Pipeline = Promise<void>;

export const transactionOptionNames: Record<keyof TransactionOptions, unknown> = { id: true };
export const pipelineOptionNames: Record<keyof PipelineOptions, unknown> = { id: true };
