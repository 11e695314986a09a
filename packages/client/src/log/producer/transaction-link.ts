// What makes a producer transactional. Its owner is transaction/transactional-producer.ts.

import type { ProducerIdentity, TransactionalWrite } from "@varve/api";
import type { PartitionId } from "@varve/model";
import type { DeliveryError } from "../../base/errors/errors.ts";

export interface TransactionLink {
  readonly write: TransactionalWrite;
  /**
   * The producer id and epoch of the current transaction. They may change only once every record has been
   * acknowledged or has failed.
   */
  readonly identity: ProducerIdentity;
  /** Called before a batch is sent. */
  sending(id: PartitionId): void;
  /** Called when a record that was posted without a callback has failed. */
  failed(error: DeliveryError): void;
}
