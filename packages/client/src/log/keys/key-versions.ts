// A version is the text of a position in a key's partition, with a check value that ties it to the topic and the key.

import type { KeyPosition } from "@varve/api";
import { ClusterError, encodeUtf8, type Offset, type TopicId } from "@varve/model";
import { murmur2 } from "@varve/record";
import { describeValue } from "../../base/errors/describe-value.ts";

const pattern = /^([0-9a-z]{1,11})-([0-9a-z]{1,6})-[0-9a-z]{7}$/;

/** The versions of one key. */
export class KeyVersions {
  readonly #tag: number;

  constructor(topicId: TopicId, key: Uint8Array) {
    this.#tag = murmur2(encodeUtf8(topicId)) ^ murmur2(key);
  }

  format({ offset, epoch }: KeyPosition): string {
    const check = (this.#tag ^ Math.imul(offset, 0x9e37_79b1) ^ Math.imul(epoch, 0x85eb_ca6b)) >>> 0;
    return `${offset.toString(36)}-${(epoch + 1).toString(36)}-${check.toString(36).padStart(7, "0")}`;
  }

  /**
   * @param option names the version in an error.
   * @returns undefined if the version is of another key or topic.
   * @throws {ClusterError} INVALID_REQUEST if it is no version.
   */
  parse(option: string, version: unknown): KeyPosition | undefined {
    const match = typeof version === "string" ? pattern.exec(version) : null;
    if (match === null) {
      const expected = "pass a version from read, latest, append or follow, unchanged";
      throw versionError(`${option} is ${describeValue(version)}, which is no version; ${expected}`);
    }
    const position = { offset: Number.parseInt(match[1]!, 36) as Offset, epoch: Number.parseInt(match[2]!, 36) - 1 };
    return this.format(position) === version ? position : undefined;
  }
}

export function versionError(message: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", message, { details: { reason: "version" } });
}
