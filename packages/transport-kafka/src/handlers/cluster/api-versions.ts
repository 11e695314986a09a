// ApiVersions: advertises exactly the APIs that have a handler.

import type { Handler, LoginHandler } from "../../handler.ts";
import { ApiVersions } from "../../schemas/index.ts";
import type { Response } from "../../wire/schema.ts";
import { errorNumber } from "../values.ts";

export function apiVersions(others: readonly Omit<Handler, "handle">[]): LoginHandler<typeof ApiVersions> {
  const apiKeys = [{ schema: ApiVersions }, ...others].map(advertise).sort((a, b) => a.apiKey - b.apiKey);
  return { schema: ApiVersions, needsSession: false, handle: async () => ({ apiKeys }) };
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
