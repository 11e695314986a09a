// Rows of docs/limits.md for the gRPC Records and reflection services.

import * as limits from "../../packages/gateway-grpc/src/limits.ts";
import { constant, type Section } from "./limit-table.ts";

export const grpcGatewaySections: readonly Section[] = [
  {
    title: "gRPC records and reflection",
    limits: [
      constant(limits, "publishBytesMax", "A `Publish` request", "INVALID_REQUEST"),
      constant(limits, "publishRecordsMax", "Records in it", "INVALID_REQUEST"),
      constant(limits, "publishHeadersMax", "Headers of all its records", "INVALID_REQUEST"),
      constant(limits, "subscribeBytesMax", "A `Subscribe` request", "INVALID_REQUEST"),
      constant(limits, "streamUnsentBytesMax", "Unsent responses of a subscription or reflection stream", "it waits for the client"),
      constant(limits, "reflectionRequestBytesMax", "A reflection request", "INVALID_REQUEST"),
    ],
  },
];
