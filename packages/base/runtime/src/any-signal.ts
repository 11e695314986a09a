// Combines abort signals. Use it in place of `AbortSignal.any`, which leaks on older versions of Node.

export type SignalCombiner = (signals: AbortSignal[]) => AbortSignal;

let combine: SignalCombiner = (signals) => AbortSignal.any(signals);

/** A new signal that aborts with the first of `signals`. */
export function anySignal(signals: AbortSignal[]): AbortSignal {
  return combine(signals);
}

/** Replaces the platform's way of combining signals, for the whole process. See node/signal-relays.ts. */
export function combineSignalsWith(combiner: SignalCombiner): void {
  combine = combiner;
}
