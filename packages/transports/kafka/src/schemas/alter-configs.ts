// Wire layout of AlterConfigs.

export const AlterConfigs = {
  name: "AlterConfigs",
  key: 33,
  versions: { min: 0, max: 2 },
  flexibleSince: 2,
  request: {
    resources: {
      arrayOf: {
        resourceType: "int8",
        resourceName: "string",
        configs: { arrayOf: { name: "string", value: { type: "string", nullable: true } } },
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
