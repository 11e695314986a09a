// Wire layout of ListGroups.

export const ListGroups = {
  name: "ListGroups",
  key: 16,
  versions: { min: 0, max: 5 },
  flexibleSince: 3,
  request: { statesFilter: { arrayOf: "string", since: 4 }, typesFilter: { arrayOf: "string", since: 5 } },
  response: {
    throttleTimeMs: { type: "int32", since: 1 },
    errorCode: "int16",
    groups: {
      arrayOf: {
        groupId: "string",
        protocolType: "string",
        groupState: { type: "string", since: 4 },
        groupType: { type: "string", since: 5 },
      },
    },
  },
} as const;
