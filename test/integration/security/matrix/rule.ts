// One row of the authorization matrix: how to call an operation, and the permissions that it needs.

import type { TransactionalProducer } from "@varve/api";
import type { AclOperation, AclResourceType, PartitionId, TopicId } from "@varve/model";
import type { MessageNetwork } from "@varve/runtime";
import type { GrpcCaller } from "@varve/transport-grpc";

/**
 * Made for one operation: a topic with a record, a group with an offset in it, a queue of the same
 * name, and a transactional id.
 */
export interface Target {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly id: PartitionId;
  readonly group: string;
  readonly transactionalId: string;
  /** Has no open transaction. */
  readonly producer: TransactionalProducer;
}

/** On the topic and every name that starts with its name, the group, the transactional id, or the cluster. */
export type Need = `${AclOperation} ${AclResourceType}`;

export interface Rule<Client> {
  /** "nothing" is open to anonymous clients, and "login" to every user. */
  readonly needs: "nothing" | "login" | readonly Need[];
  /** Permissions that would also do. */
  readonly or?: readonly Need[];
  /** The operation is a listing: without its needs it succeeds, but leaves this out. */
  readonly lists?: "topic" | "group" | "transactionalId";
  call(client: Client, target: Target): Promise<unknown>;
}

/** An operation with several forms has a rule for each. */
export type Rules<Client> = Readonly<Record<string, Rule<Client> | readonly Rule<Client>[]>>;

export type GrpcClient = GrpcCaller & { readonly network: MessageNetwork };
