// Wire layout of SaslHandshake.

export const SaslHandshake = {
  name: "SaslHandshake",
  key: 17,
  versions: { min: 0, max: 1 },
  request: { mechanism: "string" },
  response: { errorCode: "int16", mechanisms: { arrayOf: "string" } },
} as const;
