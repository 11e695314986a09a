// Wire layout of DescribeLogDirs.

export const DescribeLogDirs = {
  name: "DescribeLogDirs",
  key: 35,
  versions: { min: 1, max: 4 },
  flexibleSince: 2,
  request: { topics: { nullable: true, arrayOf: { topic: "string", partitions: { arrayOf: "int32" } } } },
  response: {
    throttleTimeMs: "int32",
    errorCode: { type: "int16", since: 3 },
    results: {
      arrayOf: {
        errorCode: "int16",
        logDir: "string",
        topics: {
          arrayOf: {
            name: "string",
            partitions: {
              arrayOf: { partitionIndex: "int32", partitionSize: "int64", offsetLag: "int64", isFutureKey: "boolean" },
            },
          },
        },
        totalBytes: { type: "int64", since: 4, default: -1 },
        usableBytes: { type: "int64", since: 4, default: -1 },
      },
    },
  },
} as const;
