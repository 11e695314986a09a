// Wire layout of DescribeCluster.

export const DescribeCluster = {
  name: "DescribeCluster",
  key: 60,
  versions: { min: 0, max: 2 },
  flexibleSince: 0,
  request: {
    includeClusterAuthorizedOperations: "boolean",
    endpointType: { type: "int8", since: 1, default: 1 },
    includeFencedBrokers: { type: "boolean", since: 2 },
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true, default: null },
    endpointType: { type: "int8", since: 1, default: 1 },
    clusterId: "string",
    controllerId: { type: "int32", default: -1 },
    brokers: {
      arrayOf: {
        brokerId: "int32",
        host: "string",
        port: "int32",
        rack: { type: "string", nullable: true, default: null },
        isFenced: { type: "boolean", since: 2 },
      },
    },
    clusterAuthorizedOperations: { type: "int32", default: -2147483648 },
  },
} as const;
