// Maps a group id to its partition of the internal topic, exactly as Kafka does.

/**
 * The partition of an internal topic that stores a group or transactional id: Java's `String.hashCode`, made
 * non-negative, modulo the partition count.
 */
export function partitionForId(id: string, partitionCount: number): number {
  let hash = 0;
  for (let at = 0; at < id.length; at += 1) hash = (Math.imul(hash, 31) + id.charCodeAt(at)) | 0;
  return (Math.abs(hash) & 0x7fff_ffff) % partitionCount;
}
