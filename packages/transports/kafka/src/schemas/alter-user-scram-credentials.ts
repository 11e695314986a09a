// Wire layout of AlterUserScramCredentials.

export const AlterUserScramCredentials = {
  name: "AlterUserScramCredentials",
  key: 51,
  versions: { min: 0, max: 0 },
  flexibleSince: 0,
  request: {
    deletions: { arrayOf: { name: "string", mechanism: "int8" } },
    upsertions: {
      arrayOf: { name: "string", mechanism: "int8", iterations: "int32", salt: "bytes", saltedPassword: "bytes" },
    },
  },
  response: {
    throttleTimeMs: "int32",
    results: { arrayOf: { user: "string", errorCode: "int16", errorMessage: { type: "string", nullable: true } } },
  },
} as const;
