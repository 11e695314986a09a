// Shortens a long input to 3 KB with the same CRC-32C, in WebAssembly. That halves the cost of the
// native checksum, and leaves little to the JavaScript one.
//
// x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of the CRC polynomial, and stays one when x
// stands for 16 bytes. So a word of 16 bytes can be cleared by XORing it into five later words.
// The method is Sam Russell's, and known as Chorba.

/**
 * The shortest input that is worth shortening before its CRC-32C is computed. Below this, that saves less than it
 * costs.
 */
export const foldedBytesMin = 49_152;

const wordBytes = 16;
const lowerExponents = [0, 14, 39, 54, 144];
/**
 * The bytes of earlier input that the CRC-32C speed-up keeps between blocks: the last 209 words, which can still
 * affect later ones. The WebAssembly memory holds them first, and then a block of input.
 */
const historyBytes = 209 * wordBytes;
/** How much input the CRC-32C speed-up processes at a time. With `historyBytes`, it fits a first-level CPU cache. */
const blockBytes = 24_576;
/** The bytes that one iteration of the WebAssembly loop processes. */
const stepBytes = 4 * wordBytes;

/**
 * Shortens an input of at least `foldedBytesMin` to about 3 KB with the same CRC-32C. The result is valid until
 * the next call.
 */
export type Fold = (bytes: Uint8Array) => Uint8Array;

interface FoldExports {
  /**
   * XORs five earlier 16-byte words into each word of [start, start + length) in the WebAssembly memory. Word i
   * gets the words i + e, for each of the polynomial's `lowerExponents` e.
   */
  xor(start: number, length: number): void;
  readonly memory: { readonly buffer: ArrayBuffer };
}

/** The parts of the WebAssembly global that this file uses, since Node's types lack it. */
declare const WebAssembly: {
  readonly Module: new (binary: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: FoldExports };
};

/**
 * Builds the WebAssembly routine that shortens an input without changing its CRC-32C.
 * @throws if WebAssembly or its SIMD instructions are unavailable.
 */
export function loadFold(): Fold {
  const { xor, memory: pages } = instantiate();
  const memory = new Uint8Array(pages.buffer);
  /** Inverts the first four bytes, which has the same effect as a CRC's starting with all bits set. */
  const invertStart = (start: number): void => {
    for (let at = start; at < start + 4; at++) memory[at]! ^= 0xff;
  };
  return (bytes) => {
    const clearedBytes = Math.floor((bytes.length - historyBytes) / stepBytes) * stepBytes;
    memory.fill(0, 0, historyBytes);
    for (let at = 0; at < clearedBytes; at += blockBytes) {
      const length = Math.min(blockBytes, clearedBytes - at);
      memory.set(bytes.subarray(at, at + length), historyBytes);
      if (at === 0) invertStart(historyBytes);
      xor(historyBytes, length);
      memory.copyWithin(0, length, length + historyBytes);
    }
    // The remaining words stay, so they must not affect each other: the history ends in zeros.
    const restStart = 3 * historyBytes;
    memory.fill(0, historyBytes, restStart);
    memory.set(bytes.subarray(clearedBytes), restStart);
    xor(restStart, historyBytes);
    invertStart(restStart);
    return memory.subarray(restStart, restStart + bytes.length - clearedBytes);
  };
}

/** Assembles and instantiates the WebAssembly module. Source: WebAssembly 2.0, 5 "Binary Format". */
function instantiate(): FoldExports {
  const unsigned = (value: number): number[] =>
    value < 128 ? [value] : [128 | (value & 127), ...unsigned(value >> 7)];
  const sized = (bytes: readonly number[]) => [...unsigned(bytes.length), ...bytes];
  const name = (text: string) => sized([...text].map((letter) => letter.charCodeAt(0)));
  const [i32, start, length, position] = [0x7f, 0, 1, 2];
  const get = (local: number) => [0x20, local];
  const load = (local: number, offset: number) => [...get(local), 0xfd, 0x00, 4, ...unsigned(offset)];
  const store = (offset: number) => [0xfd, 0x0b, 4, ...unsigned(offset)];
  const xor = [0xfd, 0x51];
  // A constant is signed, so it gets a second byte.
  const advance = (local: number) => [...get(local), 0x41, 128 | stepBytes, 0, 0x6a, 0x21, local];
  const words = Array.from({ length: stepBytes / wordBytes }, (_, word) => [
    ...get(start),
    ...load(start, word * wordBytes),
    ...lowerExponents.flatMap((exponent) => [...load(position, (word + exponent) * wordBytes), ...xor]),
    ...store(word * wordBytes),
  ]);
  const repeatIfMore = [...get(position), ...get(length), 0x49, 0x0d, 0];
  const loop = [0x03, 0x40, ...words.flat(), ...advance(start), ...advance(position), ...repeatIfMore, 0x0b];
  const sections = {
    1: [1, 0x60, 2, i32, i32, 0], // One function type,
    3: [1, 0], // one function,
    5: [1, 1, 1, 1], // one page of memory,
    7: [2, ...name("xor"), 0, 0, ...name("memory"), 2, 0], // both exported,
    10: [1, ...sized([1, 1, i32, ...loop, 0x0b])], // and the function's local and code.
  };
  const body = Object.entries(sections).flatMap(([id, bytes]) => [Number(id), ...sized(bytes)]);
  const binary = Uint8Array.of(0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0, ...body);
  return new WebAssembly.Instance(new WebAssembly.Module(binary)).exports;
}
