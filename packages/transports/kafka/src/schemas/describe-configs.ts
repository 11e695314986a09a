// Wire layout of DescribeConfigs.

export const DescribeConfigs = {
  name: "DescribeConfigs",
  key: 32,
  versions: { min: 1, max: 4 },
  flexibleSince: 4,
  request: {
    resources: {
      arrayOf: {
        resourceType: "int8",
        resourceName: "string",
        configurationKeys: { arrayOf: "string", nullable: true },
      },
    },
    includeSynonyms: "boolean",
    includeDocumentation: { type: "boolean", since: 3 },
  },
  response: {
    throttleTimeMs: "int32",
    results: {
      arrayOf: {
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true },
        resourceType: "int8",
        resourceName: "string",
        configs: {
          arrayOf: {
            name: "string",
            value: { type: "string", nullable: true },
            readOnly: "boolean",
            configSource: { type: "int8", default: -1 },
            isSensitive: "boolean",
            synonyms: { arrayOf: { name: "string", value: { type: "string", nullable: true }, source: "int8" } },
            configType: { type: "int8", since: 3 },
            documentation: { type: "string", since: 3, nullable: true },
          },
        },
      },
    },
  },
} as const;
