// Wire layout of FindCoordinator.

export const FindCoordinator = {
  name: "FindCoordinator",
  key: 10,
  versions: { min: 0, max: 6 },
  flexibleSince: 3,
  request: {
    key: { type: "string", until: 3 },
    keyType: { type: "int8", since: 1 },
    coordinatorKeys: { arrayOf: "string", since: 4 },
  },
  response: {
    throttleTimeMs: { type: "int32", since: 1 },
    errorCode: { type: "int16", until: 3 },
    errorMessage: { type: "string", since: 1, until: 3, nullable: true },
    nodeId: { type: "int32", until: 3 },
    host: { type: "string", until: 3 },
    port: { type: "int32", until: 3 },
    coordinators: {
      since: 4,
      arrayOf: {
        key: "string",
        nodeId: "int32",
        host: "string",
        port: "int32",
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true },
      },
    },
  },
} as const;
