// Wire layout of SaslAuthenticate.

export const SaslAuthenticate = {
  name: "SaslAuthenticate",
  key: 36,
  versions: { min: 0, max: 2 },
  flexibleSince: 2,
  request: { authBytes: "bytes" },
  response: {
    errorCode: "int16",
    errorMessage: { type: "string", nullable: true },
    authBytes: "bytes",
    sessionLifetimeMs: { type: "int64", since: 1 },
  },
} as const;
