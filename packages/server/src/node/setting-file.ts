// Reads a small text file that a setting names.

import { readFile, stat } from "node:fs/promises";
import { decodeFile } from "@varve/model";
import { ConfigError } from "../config/config-error.ts";

const fileBytesMax = 1_048_576;

/**
 * Reads a small text file that a setting names. Accepts the byte order marks that Windows tools write.
 * @param isExact rejects invalid bytes. Leave it off for PEM, where the text around a block may be in any encoding.
 * @throws {ConfigError} which never quotes the contents.
 */
export async function readSettingFile(key: string, path: string, isExact = false): Promise<string> {
  // Secret contents are sometimes given in place of the path.
  if (path.includes("-----BEGIN")) throw new ConfigError(`${key} must be the path of a file, not its contents`);
  try {
    const status = await stat(path);
    if (!status.isFile() || status.size > fileBytesMax)
      throw new Error(`it must be a regular file of at most ${fileBytesMax} bytes`);
    return decodeFile(await readFile(path), isExact);
  } catch (cause) {
    throw new ConfigError(`cannot read ${key} ${path}: ${(cause as Error).message}`, { cause });
  }
}
