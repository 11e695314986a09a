// The jobs of queue-kills.test.ts, and the check of the events that its workers record.

export const jobs = 40_000;
export const keys = 2_000;
/** An event is a job's number and one of these, each as a 32-bit integer. */
export const events = { started: 0, startedEarly: 1, accepting: 2, accepted: 3 } as const;

export const isPoison = (number: number): boolean => number % 997 === 0;
export const isFlaky = (number: number): boolean => number % 101 === 0;
/** A delayed job joins its key's order only when it is due. */
export const isDelayed = (number: number): boolean => number % 53 === 0;

export interface Violations {
  /** Neither accepted nor dead-lettered. */
  lost: number;
  afterAccept: number;
  early: number;
  outOfOrder: number;
}

export function audit(log: Buffer, deadLetters: ReadonlySet<number>): Violations {
  const found = { lost: 0, afterAccept: 0, early: 0, outOfOrder: 0 };
  const progress = new Uint8Array(jobs);
  const lastOfKey = new Int32Array(keys).fill(-1);
  // A worker may die before it sees the confirmation of its accept.
  const isFinished = (number: number) => progress[number]! >= events.accepting || deadLetters.has(number);
  for (let at = 0; at < log.length; at += 8) {
    const number = log.readUInt32LE(at);
    const event = log.readUInt32LE(at + 4);
    if (event >= events.accepting) {
      progress[number] = Math.max(progress[number]!, event);
      continue;
    }
    if (event === events.startedEarly) found.early += 1;
    if (progress[number] === events.accepted) found.afterAccept += 1;
    if (isDelayed(number)) continue;
    const previous = number - (isDelayed(number - keys) ? 2 * keys : keys);
    if (number < lastOfKey[number % keys]! || (previous >= 0 && !isFinished(previous))) found.outOfOrder += 1;
    lastOfKey[number % keys] = number;
  }
  for (let number = 0; number < jobs; number += 1) if (!isFinished(number)) found.lost += 1;
  return found;
}
