// ApiVersions: advertises exactly the APIs that have a handler, and the features that select a protocol.

import type { Handler, LoginHandler } from "../../handler.ts";
import { ApiVersions } from "../../schemas/index.ts";
import type { Response } from "../../wire/schema.ts";
import { errorNumber } from "../values.ts";

/**
 * The `metadata.version` that the listener reports: 4.2-IV1, the release whose API versions it serves. Tools
 * derive Kafka's version from it.
 */
const metadataVersion = 29;

/**
 * The Kafka features (KIP-584) and their levels that ApiVersions reports. They are constant, because the response
 * precedes the login.
 */
const levels = Object.entries({
  "group.version": 1,
  "metadata.version": metadataVersion,
  "share.version": 1,
  "transaction.version": 2,
});
const features = {
  supportedFeatures: levels.map(([name, level]) => ({
    name,
    minVersion: name === "metadata.version" ? level : 1,
    maxVersion: level,
  })),
  finalizedFeaturesEpoch: 1,
  finalizedFeatures: levels.map(([name, level]) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
};

export function apiVersions(others: readonly Omit<Handler, "handle">[]): LoginHandler<typeof ApiVersions> {
  const apiKeys = [{ schema: ApiVersions }, ...others].map(advertise).sort((a, b) => a.apiKey - b.apiKey);
  return { schema: ApiVersions, needsSession: false, handle: async () => ({ apiKeys, ...features }) };
}

/** Sent as version 0 to a client whose request is too new, so that it can retry (KIP-511). */
export const unsupportedVersionResponse: Response<typeof ApiVersions> = {
  errorCode: errorNumber("UNSUPPORTED_VERSION"),
  apiKeys: [advertise({ schema: ApiVersions })],
};

function advertise({ schema, versions = schema.versions }: Omit<Handler, "handle">): {
  apiKey: number;
  minVersion: number;
  maxVersion: number;
} {
  return { apiKey: schema.key, minVersion: versions.min, maxVersion: versions.max };
}
