// Wire layout of ListConfigResources.

export const ListConfigResources = {
  name: "ListConfigResources",
  key: 74,
  versions: { min: 0, max: 1 },
  flexibleSince: 0,
  request: { resourceTypes: { arrayOf: "int8", since: 1 } },
  response: {
    throttleTimeMs: "int32",
    errorCode: "int16",
    configResources: { arrayOf: { resourceName: "string", resourceType: { type: "int8", since: 1, default: 16 } } },
  },
} as const;
