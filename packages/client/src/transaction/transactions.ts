// A client's transactional producers and pipelines.

import type { ClientContext } from "../client-context.ts";
import type { Member } from "../group/member.ts";
import type { WaitOptions } from "../producer/producer.ts";
import type { Pipeline, PipelineHandler, PipelineOptions, TransactionBody, TransactionOptions } from "./options.ts";

export class Transactions {
  constructor(_context: ClientContext, _members: Set<Member>) {}

  async run<T>(body: TransactionBody<T>, _options: TransactionOptions): Promise<T> {
    return body(undefined as never);
  }

  async pipeline(_options: PipelineOptions, _handler: PipelineHandler): Pipeline {}

  async close(_options: WaitOptions): Promise<void> {}
}
