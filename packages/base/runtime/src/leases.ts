// Reference counts for buffers that are reused or unmapped, rather than left to the garbage collector.
//
// Bytes travel as plain views, and the count is found through `view.buffer`. An argument is borrowed
// until the call returns: code that needs it for longer retains it and releases it later, or copies
// it. Both calls do nothing for ordinary memory.

import { invariant } from "@varve/model";

interface Lease {
  references: number;
  readonly free: () => void;
}

const leases = new WeakMap<ArrayBufferLike, Lease>();

/**
 * Starts counting references to `buffer`. The caller holds the first.
 * @param free called by the last release. No view of the buffer may be used afterwards.
 */
export function lease(buffer: ArrayBufferLike, free: () => void): void {
  leases.set(buffer, { references: 1, free });
}

export function isLeased(bytes: Uint8Array): boolean {
  return leases.has(bytes.buffer);
}

export function retain(bytes: Uint8Array): void {
  const held = leases.get(bytes.buffer);
  if (held === undefined) return;
  invariant(held.references > 0, "a buffer was retained after its last release");
  held.references += 1;
}

export function release(bytes: Uint8Array): void {
  const held = leases.get(bytes.buffer);
  if (held === undefined) return;
  invariant(held.references > 0, "a buffer was released more often than it was retained");
  held.references -= 1;
  if (held.references === 0) held.free();
}

export function retainAll(chunks: readonly Uint8Array[]): void {
  for (const chunk of chunks) retain(chunk);
}

export function releaseAll(chunks: readonly Uint8Array[]): void {
  for (const chunk of chunks) release(chunk);
}
