// The start of a key or value in Confluent's wire format: a zero byte, and its schema's id in four bytes.

export const schemaIdBytes = 5;

/**
 * Reads the schema id from a key or value in Confluent's wire format. Undefined if the bytes cannot be in that
 * format. Other data may start the same way by chance.
 */
export function schemaIdOf(bytes: Uint8Array | null): number | undefined {
  if (bytes === null || bytes[0] !== 0 || bytes.length < schemaIdBytes) return undefined;
  const id = (bytes[1]! << 24) | (bytes[2]! << 16) | (bytes[3]! << 8) | bytes[4]!;
  return id > 0 ? id : undefined;
}
