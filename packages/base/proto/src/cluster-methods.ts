// Paths and messages of the streams between nodes. Replicate has custom codecs in packages/transports/grpc.

import { type MessageCodec, messageCodec } from "./codec.ts";
import type * as contract from "./contract.gen.ts";
import * as tables from "./tables.gen.ts";

export const quorumMethod = "/varve.v1.Cluster/Quorum";
export const snapshotMethod = "/varve.v1.Cluster/Snapshot";
export const metadataMethod = "/varve.v1.Cluster/Metadata";
export const replicateMethod = "/varve.v1.Cluster/Replicate";
export const presenceMethod = "/varve.v1.Cluster/Presence";

export const callerMessage: MessageCodec<contract.CallerMessageInput, contract.CallerMessage> = messageCodec(
  tables.CallerMessage,
);
export const metadataUpdate: MessageCodec<contract.MetadataUpdateInput, contract.MetadataUpdate> = messageCodec(
  tables.MetadataUpdate,
);
