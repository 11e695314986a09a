// Wire layout of DescribeClientQuotas.

export const DescribeClientQuotas = {
  name: "DescribeClientQuotas",
  key: 48,
  versions: { min: 0, max: 1 },
  flexibleSince: 1,
  request: {
    components: { arrayOf: { entityType: "string", matchType: "int8", match: { type: "string", nullable: true } } },
    strict: "boolean",
  },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true },
    entries: {
      nullable: true,
      arrayOf: {
        entity: { arrayOf: { entityType: "string", entityName: { type: "string", nullable: true } } },
        values: { arrayOf: { key: "string", value: "float64" } },
      },
    },
  },
} as const;
