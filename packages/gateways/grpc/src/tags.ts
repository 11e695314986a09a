// Protobuf tags: a field's number and its wire type.

export function varintTag(field: number): number {
  return field << 3;
}

/** The protobuf tag of a string, bytes or message field. */
export function lengthTag(field: number): number {
  return (field << 3) | 2;
}
