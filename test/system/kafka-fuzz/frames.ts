// Generates requests that name real topics, groups and members, so that they get past the codec,
// and then corrupts their bytes.

import { codecs, isTransactionalProducerId, quotaKeys, saslMechanisms } from "@varve/model";
import { BatchBuilder, stampChecksum } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import type { Random } from "@varve/sim";
import { encodeRequest, handlers, schemas } from "@varve/transport-kafka";

/** Values seen in responses. */
export interface Known {
  readonly topicIds: string[];
  readonly memberIds: string[];
  /** The latest identities of transactional producers. */
  readonly producers: {
    readonly producerId: number;
    readonly producerEpoch: number;
    readonly transactionalId: string;
  }[];
}

export const topics: readonly string[] = ["orders", "payments", "events"];
const oddStrings = [
  "",
  ".",
  "__proto__",
  "constructor",
  "__consumer_offsets",
  "__transaction_state",
  "__share_group_state",
  "__cluster_metadata",
  "\0\n\u001b[2J",
  "é".repeat(300),
  "(a*)*b",
  "1",
];
const oddIntegers = [-1, -2, -3, 4, 8, 127, 0x7fff, 2 ** 31 - 1, -(2 ** 31), 2 ** 53, 2 ** 62, -(2 ** 63)];
const saslMessages = [
  "n,,n=admin,r=nonce",
  "n,a=admin,n=ad=2Cmin,r=n,x=y",
  "c=biws,r=nonce,p=AAAA",
  "\0admin\0password",
];
const served = [...handlers.values()];

/** A request that opens a share session on every partition, so that it holds jobs. */
export function openingShareFetch(random: Random, known: Known, { groupId, memberId }): Uint8Array {
  const partitions = [0, 1, 2].map((partitionIndex) => ({ partitionIndex }));
  const request = {
    groupId,
    memberId,
    maxRecords: random.integer(1, 5),
    topics: known.topicIds.map((topicId) => ({ topicId, partitions })),
  };
  return Buffer.concat(
    encodeRequest(schemas.ShareFetch, { version: 2, correlationId: 0, clientId: "fuzzer" }, request),
  );
}

export function mutatedFrame(random: Random, known: Known) {
  const { schema, versions = schema.versions } = random.pick(served);
  const version = random.integer(versions.min, versions.max);
  const request = randomValue(random, known, schema.request, "");
  if (known.producers.length > 0 && random.chance(0.5)) actAs(random.pick(known.producers), request, random);
  const frame = corrupt(
    random,
    Buffer.concat(encodeRequest(schema, { version, correlationId: 1, clientId: "fuzzer" }, request)),
  );
  if (frame.length >= 4 && random.chance(0.98)) frame.writeInt32BE(frame.length - 4);
  return { frame: new Uint8Array(frame), request };
}

/** The codec ignores the fields that a schema lacks. */
function actAs(producer: Known["producers"][number], request, random: Random): void {
  const { transactionalId, producerId, producerEpoch } = producer;
  Object.assign(request, producer, {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
  });
  for (const partition of request.topicData?.flatMap(({ partitionData }) => partitionData) ?? []) {
    partition.records = [
      randomBatch(random, { id: producerId, epoch: producerEpoch, baseSequence: random.pick([0, 0, 1]) }),
    ];
  }
}

function corrupt(random: Random, bytes: Buffer): Buffer {
  const at = random.below(bytes.length);
  const noise = Buffer.from(
    Array.from({ length: random.integer(1, 5) }, () => random.pick([0, 0x7f, 0x80, 0xff, random.below(256)])),
  );
  switch (random.pick(["flip", "flip", "overwrite", "truncate", "insert", "append", "append"])) {
    case "flip":
      return bytes.fill(bytes[at] ^ (1 << random.below(8)), at, at + 1);
    case "overwrite":
      return bytes.fill(noise, at, Math.min(bytes.length, at + noise.length));
    case "truncate":
      return bytes.subarray(0, at + 1);
    case "insert":
      return Buffer.concat([bytes.subarray(0, at), noise, bytes.subarray(at)]);
    default:
      return Buffer.concat([bytes, noise]);
  }
}

function randomValue(random: Random, known: Known, type, path: string) {
  const isOdd = random.chance(0.1);
  if (type === "boolean") return random.chance(0.5);
  if (type === "string") return random.pick(isOdd ? oddStrings : likelyStrings(path, known));
  if (type === "uuid") return isOdd ? undefined : random.pick(known.topicIds);
  if (path === ".authBytes") return Buffer.from(random.pick(saslMessages));
  if (path.endsWith("saltedPassword") && !isOdd) return new Uint8Array(random.pick([32, 64]));
  if (type === "bytes") return Uint8Array.from({ length: random.below(16) }, () => random.pick([0, 0, 0, 1, 0xff]));
  if (type === "records")
    return [
      randomBatch(
        random,
        random.chance(0.5) ? undefined : { id: random.below(3), epoch: 0, baseSequence: random.below(3) },
      ),
    ];
  if (typeof type === "string") return random.pick(isOdd ? oddIntegers : likelyIntegers(path));
  const fields = Object.entries(type).map(([name, field]) => {
    const one = () => randomValue(random, known, field.type ?? field.arrayOf ?? field, `${path}.${name}`);
    if (field.nullable && random.chance(0.3)) return [name, null];
    return [name, field.arrayOf ? Array.from({ length: random.pick([0, 1, 1, 1, 2, 3]) }, one) : one()];
  });
  return Object.fromEntries(fields);
}

function likelyStrings(path: string, known: Known): readonly string[] {
  if (path.endsWith("memberId")) return ["", "", "member", ...known.memberIds];
  if (path.endsWith("protocolType")) return ["consumer"];
  if (/protocol|assignor/i.test(path)) return ["range"];
  if (path.endsWith("configs.name"))
    return ["cleanup.policy", "retention.ms", "segment.bytes", "max.message.bytes", "share.auto.offset.reset"];
  if (path.endsWith("configs.value")) return ["compact", "delete", "-1", "100000", "9223372036854775807", "earliest"];
  if (path === ".mechanism") return saslMechanisms;
  if (/principal/.test(path)) return ["User:guest"];
  if (/host/.test(path)) return ["*", "127.0.0.1"];
  if (path.endsWith("entityType")) return ["user", "user", "client-id"];
  if (path.endsWith("ops.key")) return quotaKeys;
  return topics;
}

function likelyIntegers(path: string): readonly number[] {
  if (/timeoutMs$|maxBytes$/i.test(path)) return [1000, 6000];
  if (path.endsWith("resourceType")) return [2, 2, 3, 4, 32];
  if (path.endsWith("shareSessionEpoch")) return [-1, 0, 1, 1, 1];
  if (path.endsWith("acknowledgeTypes")) return [0, 1, 2, 3, 4];
  if (/patternType|permissionType|TypeFilter|\.operation$/i.test(path)) return [1, 2, 3, 3, 4];
  if (path.endsWith("iterations")) return [4096];
  return [-1, 0, 0, 0, 1, 1, 2];
}

/** May be corrupt under a valid checksum. */
function randomBatch(random: Random, producer): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 1024, bytesMax: 4096 }, nodeCompression);
  for (let left = random.integer(1, 3); left > 0; left -= 1)
    builder.append(random.below(2 ** 31), "key", "value".repeat(20));
  const intact = builder.finish({
    codec: random.pick(codecs),
    producer,
    isTransactional: isTransactionalProducerId(producer?.id ?? -1),
  });
  if (random.chance(0.5)) return intact;
  const batch = corrupt(random, Buffer.from(intact));
  if (batch.length < intact.length) return batch;
  batch.writeInt32BE(batch.length - 12, 8);
  stampChecksum(batch, 0, nodeCompression);
  return batch;
}
