// Proves that a node has checked a message's `user-id`. Any producer that may write to a queue's topic can set
// that header, so a node signs the messages that have one, and delivers it only with a valid signature.

import type { ConsumerRecord } from "@varve/client";
import type { ProtocolContext } from "@varve/gateway";
import { amqpHeaders, encodeUtf8 } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import type { Field } from "../message/header-values.ts";
import type { Message } from "../message/message.ts";
import { isMessageHeader, type MessageRecord, messageOf, recordOf } from "../message/record.ts";
import { keys } from "./entries.ts";
import type { Mirror } from "./mirror.ts";
import type { Tasks } from "./tasks.ts";
import type { Writer } from "./writer.ts";

/** The parts of `Model` that are needed to sign and verify messages' user ids. */
export interface ProofHost {
  readonly context: ProtocolContext;
  readonly tasks: Tasks;
  readonly mirror: Mirror;
  readonly writer: Writer;
  newId(): string;
}

export class UserProofs {
  readonly #model: ProofHost;
  /**
   * The hash functions for signing user ids. Undefined without access control, where no user is known and nothing
   * is signed.
   */
  readonly #hashing: Hashing | undefined;
  #secret: Uint8Array | undefined;

  constructor(model: ProofHost) {
    const { config, gateway } = model.context;
    this.#model = model;
    this.#hashing = config["access.control"] === "off" ? undefined : gateway.ports.hashing;
    model.mirror.listeners.add((_, after) => {
      if (after?.kind === "secret") this.#secret = encodeUtf8(after.secret);
    });
  }

  /**
   * Creates the cluster's secret for signing messages' user ids, if there is none. Call it before a client may
   * publish or consume.
   */
  async prepare(): Promise<void> {
    if (this.#hashing === undefined || this.#secret !== undefined) return;
    const model = this.#model;
    const secret = model.newId() + model.newId();
    await model.tasks.run("store the secret for user ids", (signal) =>
      model.writer.change((draft) => draft.state.versionOf(keys.secret) || draft.put(keys.secret, { secret }), signal),
    );
  }

  /** Encodes a message as a record, with a signature that proves its `userId`. */
  recordOf(message: Message): MessageRecord {
    const record = recordOf(message);
    const proof = message.properties.userId === undefined ? undefined : this.#proofOf(record.value, record.headers);
    return proof === undefined ? record : { ...record, headers: [...record.headers, [amqpHeaders.userProof, proof]] };
  }

  /** Decodes a record as a message, and drops a `userId` that has no valid signature. */
  messageOf(record: Pick<ConsumerRecord, "value" | "headers">, queueName: string): Message {
    const message = messageOf(record, queueName);
    if (this.#hashing === undefined || message.properties.userId === undefined) return message;
    const given = record.headers.find(({ key }) => key === amqpHeaders.userProof)?.value;
    const headers = record.headers.map(({ key, value }) => [key, value] as const);
    const proof = this.#proofOf(message.body, headers);
    if (given && proof?.length === given.length && this.#hashing.equal(proof, given)) return message;
    return { ...message, properties: { ...message.properties, userId: undefined }, original: undefined };
  }

  /** Computes the signature of a message's user id. Layout: docs/formats/amqp-messages.md. */
  #proofOf(body: Uint8Array, headers: readonly (readonly [string, Field])[]): Uint8Array | undefined {
    if (this.#hashing === undefined || this.#secret === undefined) return undefined;
    const fields = [this.#hashing.hash("sha256", body), ...headers.filter(([name]) => isMessageHeader(name)).flat()];
    const parts = fields.map((field) => (typeof field === "string" ? encodeUtf8(field) : field));
    const signed = new Uint8Array(parts.reduce((sum, part) => sum + 4 + (part?.length ?? 0), 0));
    const view = new DataView(signed.buffer);
    let at = 0;
    for (const part of parts) {
      view.setInt32(at, part?.length ?? -1);
      if (part !== null) signed.set(part, at + 4);
      at += 4 + (part?.length ?? 0);
    }
    return this.#hashing.hmac("sha256", this.#secret, signed);
  }
}
