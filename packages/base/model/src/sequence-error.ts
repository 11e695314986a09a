// The message of a leader that rejects a batch for a gap or an overlap in its producer's sequence.

export function outOfSequenceMessage(producerId: number, epoch: number, sent: number, expected: number): string {
  return `producer ${producerId} sends sequence ${sent}, the log expects ${expected} of epoch ${epoch}`;
}

/**
 * Extracts, from the message of an out-of-order sequence error, the sequence that the leader expects next. Every
 * release has worded the message this way.
 */
export function expectedSequenceIn(message: string): number | undefined {
  const digits = /, the log expects (\d+) of epoch /.exec(message)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
