// Wire layout of ApiVersions.

export const ApiVersions = {
  name: "ApiVersions",
  key: 18,
  versions: { min: 0, max: 4 },
  flexibleSince: 3,
  request: { clientSoftwareName: { type: "string", since: 3 }, clientSoftwareVersion: { type: "string", since: 3 } },
  response: {
    errorCode: "int16",
    apiKeys: { arrayOf: { apiKey: "int16", minVersion: "int16", maxVersion: "int16" } },
    throttleTimeMs: { type: "int32", since: 1 },
    supportedFeatures: { tag: 0, since: 3, arrayOf: { name: "string", minVersion: "int16", maxVersion: "int16" } },
    finalizedFeaturesEpoch: { type: "int64", tag: 1, since: 3, default: -1 },
    finalizedFeatures: {
      tag: 2,
      since: 3,
      arrayOf: { name: "string", maxVersionLevel: "int16", minVersionLevel: "int16" },
    },
    zkMigrationReady: { type: "boolean", tag: 3, since: 3 },
  },
} as const;
