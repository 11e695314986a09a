// Access keys, with which a user signs requests (AWS Signature Version 4).
//
// SigV4 uses the secret only as the key of an HMAC-SHA256, and HMAC replaces a key of more than 64 bytes
// with its hash (RFC 2104). So the hash of a long secret verifies signatures, and the secret is never stored.

export const accessKeysPerUserMax = 10;
/**
 * The most access keys in a cluster. With the longest user names, their listing takes 12 MiB and so fits one
 * message.
 */
export const accessKeysMax = 40_000;
export const accessKeyHashBytes = 32;

export interface AccessKey {
  /**
   * The access key's id: `VK` and 18 characters of base32. Unique in the cluster, and not secret.
   */
  readonly id: string;
  /** SHA-256 of `AWS4` and the secret. It can also make signatures, so no API returns it. */
  readonly secretHash: Uint8Array;
  /** When the key was created, in Unix milliseconds. */
  readonly createdAtMs: number;
}

export function isAccessKeyId(text: string): boolean {
  return /^VK[A-Z2-7]{18}$/.test(text);
}

/** Returns an error message if the access key is malformed. */
export function accessKeyProblem({ id, secretHash }: Omit<AccessKey, "createdAtMs">): string | undefined {
  if (!isAccessKeyId(id)) return "an access key id is VK and 18 characters of A-Z and 2-7";
  return secretHash.length === accessKeyHashBytes ? undefined : `a secret's hash has ${accessKeyHashBytes} bytes`;
}
