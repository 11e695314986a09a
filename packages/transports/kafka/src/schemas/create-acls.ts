// Wire layout of CreateAcls.

export const CreateAcls = {
  name: "CreateAcls",
  key: 30,
  versions: { min: 1, max: 3 },
  flexibleSince: 2,
  request: {
    creations: {
      arrayOf: {
        resourceType: "int8",
        resourceName: "string",
        resourcePatternType: { type: "int8", default: 3 },
        principal: "string",
        host: "string",
        operation: "int8",
        permissionType: "int8",
      },
    },
  },
  response: {
    throttleTimeMs: "int32",
    results: { arrayOf: { errorCode: "int16", errorMessage: { type: "string", nullable: true } } },
  },
} as const;
