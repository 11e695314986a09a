// Reads the fields of one packet (MQTT 5, section 1.5), checking each length against the packet's end.

import { ByteReader, type Subject, subjectAt } from "@varve/model";
import { malformed, type PacketError } from "../errors.ts";
import { isMqttString, textOfBytes } from "./strings.ts";

/** Reads the fields of an MQTT packet. Every method throws a `PacketError` on malformed input. */
export class PacketReader extends ByteReader {
  error(problem: string): PacketError {
    return malformed(problem);
  }

  varint(): number {
    let value = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.uint8();
      value |= (byte & 0x7f) << shift;
      if (byte === 0 && shift > 0) throw malformed("a variable byte integer is not in its shortest form");
      if (byte < 0x80) return value;
    }
    throw malformed("a variable byte integer is longer than 4 bytes");
  }

  /** Returns a reader for the next `length` bytes, and moves this reader past them. */
  section(length: number): PacketReader {
    return new PacketReader(this.source, this.advance(length), this.position);
  }

  binary(): Uint8Array {
    return this.view(this.uint16());
  }

  text(what: string): string {
    const text = textOfBytes(this.binary());
    if (text === undefined) throw invalidString(what);
    return text;
  }

  subject(what: string): Subject {
    const length = this.uint16();
    const subject = subjectAt(this.source, this.advance(length), length);
    if (!isMqttString(subject)) throw invalidString(what);
    return subject;
  }
}

function invalidString(what: string): PacketError {
  return malformed(`${what} is not UTF-8, or has a control character or a noncharacter`);
}
