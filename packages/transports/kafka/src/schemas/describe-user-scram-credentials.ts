// Wire layout of DescribeUserScramCredentials.

export const DescribeUserScramCredentials = {
  name: "DescribeUserScramCredentials",
  key: 50,
  versions: { min: 0, max: 0 },
  flexibleSince: 0,
  request: { users: { nullable: true, arrayOf: { name: "string" } } },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true },
    results: {
      arrayOf: {
        user: "string",
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true },
        credentialInfos: { arrayOf: { mechanism: "int8", iterations: "int32" } },
      },
    },
  },
} as const;
