// Wire layout of IncrementalAlterConfigs.

export const IncrementalAlterConfigs = {
  name: "IncrementalAlterConfigs",
  key: 44,
  versions: { min: 0, max: 1 },
  flexibleSince: 1,
  request: {
    resources: {
      arrayOf: {
        resourceType: "int8",
        resourceName: "string",
        configs: { arrayOf: { name: "string", configOperation: "int8", value: { type: "string", nullable: true } } },
      },
    },
    validateOnly: "boolean",
  },
  response: {
    throttleTimeMs: "int32",
    responses: {
      arrayOf: {
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true },
        resourceType: "int8",
        resourceName: "string",
      },
    },
  },
} as const;
