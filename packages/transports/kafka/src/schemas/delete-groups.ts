// Wire layout of DeleteGroups.

export const DeleteGroups = {
  name: "DeleteGroups",
  key: 42,
  versions: { min: 0, max: 2 },
  flexibleSince: 2,
  request: { groupsNames: { arrayOf: "string" } },
  response: { throttleTimeMs: "int32", results: { arrayOf: { groupId: "string", errorCode: "int16" } } },
} as const;
