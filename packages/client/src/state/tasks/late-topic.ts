// Keeps the late records of windows in `ID.late`, if the application names no topic for them.

import { ClusterError } from "@varve/model";
import { DeliveryError } from "../../base/errors/errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { createTopicIfMissing } from "../../log/topic-setup/create-topic.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import type { OperatorHost } from "./operator.ts";
import { lateCopyOf } from "./origin.ts";
import { ownConfig } from "./topics.ts";

/** How long the topic is assumed to exist. Its owner may delete it after looking at its records. */
const existsMs = 10_000;
/** How long an ACL's denial is assumed to last. Each denial costs an audit record, or an abort. */
const deniedMs = 60_000;

export class DefaultLateTopic {
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #host: OperatorHost;
  #isDenied = false;
  /** The monotonic time from which the next late record looks for the topic again. */
  #checkAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: ClientContext, name: string, host: OperatorHost) {
    this.#context = context;
    this.#name = name;
    this.#host = host;
  }

  /** Says where late records are, for the warning that counts them. */
  get whereabouts(): string {
    return this.#isDenied ? `an ACL keeps them out of ${this.#name}` : `they are kept in ${this.#name}`;
  }

  /** Sends a late record in the transaction that commits its offset. The first one creates the topic. */
  send(raw: ConsumerRecord, tx: TypedPipelineTransaction): unknown {
    const nowMs = this.#context.ports.clock.monotonicMs();
    const send = () => (this.#isDenied ? undefined : tx.send(this.#name, lateCopyOf(raw)));
    if (nowMs < this.#checkAtMs) return send();
    const spec = { name: this.#name, config: { ...ownConfig, "cleanup.policy": "delete" } };
    return createTopicIfMissing(this.#context, spec, "late records need a topic", tx.signal).then(
      () => {
        this.#isDenied = false;
        this.#checkAtMs = nowMs + existsMs;
        return send();
      },
      (error: unknown) => {
        if (!this.#noteDenial(error)) throw error;
      },
    );
  }

  /** Whether a transaction has failed only because it may not write here. Its repetition then leaves that out. */
  explains(error: unknown): boolean {
    return error instanceof DeliveryError && error.topic === this.#name && this.#noteDenial(error);
  }

  /** A denial does not stop the pipeline, whose ACLs may predate this topic. The input still holds the record. */
  #noteDenial(error: unknown): boolean {
    if (!(error instanceof ClusterError) || error.code !== "TOPIC_AUTHORIZATION_FAILED") return false;
    this.#isDenied = true;
    this.#checkAtMs = this.#context.ports.clock.monotonicMs() + deniedMs;
    const advice = `grant create and write on ${this.#name}, or pass lateTopic`;
    this.#host.warnOnce("late.denied", `late records are not kept: ${error.message}; ${advice}`);
    return true;
  }
}
