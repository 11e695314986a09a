// A DNS server for the machines' names, which can stop responding. Its messages follow RFC 1035, section 4.1.

import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { clientAddress, type Network } from "../../cycles/network.ts";

const headerBytes = 12;
const addressType = 1;
/** A pointer to the question's name, type A, class IN, a TTL of 0, and the length of an address. */
const answerPrefix = [0xc0, headerBytes, 0, addressType, 0, 1, 0, 0, 0, 0, 0, 4];

export function hostOf(machine: number): string {
  return `node-${machine}.test`;
}

export class NameServer implements Disposable {
  isSilent = false;
  readonly #socket = createSocket("udp4");

  /** Becomes the resolver of the private mount namespace that `network` requires. */
  constructor(network: Network, directory: string) {
    const config = join(directory, "resolv.conf");
    writeFileSync(config, `nameserver ${clientAddress}\n`);
    execFileSync("mount", ["--bind", config, "/etc/resolv.conf"]);
    this.#socket.bind(53, clientAddress).on("message", (query, { port, address }) => {
      if (!this.isSilent) this.#socket.send(responseTo(query, network), port, address);
    });
  }

  [Symbol.dispose](): void {
    this.#socket.close();
    execFileSync("umount", ["--lazy", "/etc/resolv.conf"]);
  }
}

function responseTo(query: Buffer, network: Network): Buffer {
  const nameEnd = query.indexOf(0, headerBytes) + 1;
  const machine = /node-(\d+)/.exec(query.toString("latin1", headerBytes, nameEnd))?.[1];
  const isKnown = machine !== undefined && query.readUInt16BE(nameEnd) === addressType;
  const header = [...query.subarray(0, 2), 0x85, 0x80, 0, 1, 0, isKnown ? 1 : 0, 0, 0, 0, 0];
  const answer = isKnown ? [...answerPrefix, ...network.addressOf(Number(machine)).split(".").map(Number)] : [];
  return Buffer.from([...header, ...query.subarray(headerBytes, nameEnd + 4), ...answer]);
}
