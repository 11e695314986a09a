// Wire layout of AlterClientQuotas.

export const AlterClientQuotas = {
  name: "AlterClientQuotas",
  key: 49,
  versions: { min: 0, max: 1 },
  flexibleSince: 1,
  request: {
    entries: {
      arrayOf: {
        entity: { arrayOf: { entityType: "string", entityName: { type: "string", nullable: true } } },
        ops: { arrayOf: { key: "string", value: "float64", remove: "boolean" } },
      },
    },
    validateOnly: "boolean",
  },
  response: {
    throttleTimeMs: "int32",
    entries: {
      arrayOf: {
        errorCode: "int16",
        errorMessage: { type: "string", nullable: true },
        entity: { arrayOf: { entityType: "string", entityName: { type: "string", nullable: true } } },
      },
    },
  },
} as const;
