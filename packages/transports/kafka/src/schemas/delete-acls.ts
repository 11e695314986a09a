// Wire layout of DeleteAcls.

export const DeleteAcls = {
  name: "DeleteAcls",
  key: 31,
  versions: { min: 1, max: 3 },
  flexibleSince: 2,
  request: {
    filters: {
      arrayOf: {
        resourceTypeFilter: "int8",
        resourceNameFilter: { type: "string", nullable: true },
        patternTypeFilter: { type: "int8", default: 3 },
        principalFilter: { type: "string", nullable: true },
        hostFilter: { type: "string", nullable: true },
        operation: "int8",
        permissionType: "int8",
      },
    },
  },
  response: {
    throttleTimeMs: "int32",
    filterResults: {
      arrayOf: {
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true },
        matchingAcls: {
          arrayOf: {
            errorCode: "int16",
            errorMessage: { type: "string", nullable: true },
            resourceType: "int8",
            resourceName: "string",
            patternType: { type: "int8", default: 3 },
            principal: "string",
            host: "string",
            operation: "int8",
            permissionType: "int8",
          },
        },
      },
    },
  },
} as const;
