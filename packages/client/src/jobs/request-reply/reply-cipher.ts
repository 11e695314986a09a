// Encrypts a reply for its caller, since all callers of a topic may read its reply topic. See docs/formats/messages.md.

import { decodeUtf8, encodeUtf8, fromBase64, toBase64 } from "@varve/model";
import type { RecordField } from "@varve/record";
import type { Entropy, Hashing } from "@varve/runtime";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { headerFields, type ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { requestHeaders } from "./request-protocol.ts";

/** The most peers whose shared keys are cached. Deriving one takes far longer than encrypting a reply. */
const peersMax = 1_000;

/** The key pair of one caller or server. It lives only in memory. */
export class ReplyCipher {
  /** The public key, in base64. */
  readonly publicKey: string;
  readonly #hashing: Hashing;
  readonly #entropy: Entropy;
  readonly #pair: ReturnType<Hashing["keyPair"]>;
  readonly #sharedKeys = new Map<string, Uint8Array>();

  /** Undefined only for custom ports without cryptography, whose client cannot log in with a password either. */
  static of({ ports: { hashing, entropy } }: ClientContext): ReplyCipher | undefined {
    return hashing && new ReplyCipher(hashing, entropy);
  }

  private constructor(hashing: Hashing, entropy: Entropy) {
    this.#hashing = hashing;
    this.#entropy = entropy;
    this.#pair = hashing.keyPair(entropy.bytes(31));
    this.publicKey = toBase64(this.#pair.publicKey);
  }

  /** Returns the key that is shared with the owner of a public key, or undefined if that is malformed. */
  keyFor(peerKey: string): Uint8Array | undefined {
    const keys = this.#sharedKeys;
    if (keys.has(peerKey)) return keys.get(peerKey);
    if (peerKey.length !== this.publicKey.length) return undefined;
    if (keys.size >= peersMax) keys.delete(keys.keys().next().value!);
    try {
      keys.set(peerKey, this.#pair.sharedKey(fromBase64(peerKey)));
    } catch {}
    return keys.get(peerKey);
  }

  /** Encrypts a reply's value and headers into the value of the record that is stored. */
  seal(key: Uint8Array, { value, headers = [] }: ProducerRecord): ProducerRecord {
    const data = joinFields([value, ...headerFields(headers).flatMap((header) => [header.key, header.value])]);
    const sealed = this.#hashing.seal(key, this.#entropy.bytes(12), data);
    return { value: sealed, headers: { [requestHeaders.sealedBy]: this.publicKey } };
  }

  /** Reverses `seal`. Undefined if the reply was encrypted for another caller. */
  open(stored: ConsumerRecord, serverKey: string): ConsumerRecord | undefined {
    const { topic, partition, offset, timestamp, key, leaderEpoch, topicId } = stored;
    try {
      const [value = null, ...fields] = splitFields(this.#hashing.unseal(this.keyFor(serverKey)!, stored.value!));
      const own = fields.flatMap((name, at) =>
        at % 2 === 0 ? { key: decodeUtf8(name!), value: fields[at + 1]! } : [],
      );
      // Tracing adds its headers after the encryption.
      const headers = [...own, ...stored.headers.filter((header) => header.key !== requestHeaders.sealedBy)];
      return new ConsumerRecord(topic, partition, offset, timestamp, key, value, headers, leaderEpoch, topicId);
    } catch {
      return undefined;
    }
  }
}

/** Writes each field behind its length, which is -1 for null. */
function joinFields(fields: readonly RecordField[]): Uint8Array {
  const parts = fields.map((field) => (typeof field === "string" ? encodeUtf8(field) : field));
  const data = new Uint8Array(parts.reduce((sum, part) => sum + 4 + (part?.length ?? 0), 0));
  const view = new DataView(data.buffer);
  let at = 0;
  for (const part of parts) {
    view.setInt32(at, part?.length ?? -1);
    data.set(part ?? [], at + 4);
    at += 4 + (part?.length ?? 0);
  }
  return data;
}

function splitFields(data: Uint8Array): (Uint8Array | null)[] {
  const view = new DataView(data.buffer, data.byteOffset, data.length);
  const fields: (Uint8Array | null)[] = [];
  for (let at = 0; at < data.length; at += 4 + (fields.at(-1)?.length ?? 0)) {
    const length = view.getInt32(at);
    fields.push(length < 0 ? null : data.slice(at + 4, at + 4 + length));
  }
  return fields;
}
