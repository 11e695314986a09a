// Before Node 24, a signal may keep a reference for each call of `AbortSignal.any` that it was passed to. A client's
// or a broker's closing signal would then grow without end. So a signal that is combined often is replaced by a relay,
// and that by a new one from time to time. An old relay goes away with its references once its last follower has.

import { combineSignalsWith } from "../any-signal.ts";

const firstFixedMajor = 24;
/** How often an abort signal is passed to `AbortSignal.any` before a new stand-in signal (a relay) replaces it. */
const usesMax = 256;

interface Source {
  useCount: number;
  /**
   * The controller of the short-lived signal that is passed to `AbortSignal.any` in place of this long-lived one,
   * which would leak. Undefined while the signal itself is used.
   */
  relay: AbortController | undefined;
  /**
   * The controllers of the short-lived signals that have replaced this one in `AbortSignal.any`: the current one,
   * and the earlier ones that combined signals may still follow.
   */
  relays: WeakRef<AbortController>[];
}

const sources = new WeakMap<AbortSignal, Source>();
/**
 * For each result of `AbortSignal.any`, the short-lived substitute signals that it follows, directly or through
 * other combined signals. The entry keeps them alive.
 */
const followed = new WeakMap<AbortSignal, readonly (AbortSignal | AbortController)[]>();

/**
 * Makes `anySignal` combine short-lived stand-ins for long-lived signals, if this version of Node would otherwise
 * leak.
 */
export function relaySignalsIfNeeded(): void {
  if (Number.parseInt(process.versions.node, 10) < firstFixedMajor) combineSignalsWith(combineThroughRelays);
}

export function combineThroughRelays(signals: AbortSignal[]): AbortSignal {
  const inputs = signals.map((signal) => (signal.aborted ? signal : (relayOf(signal) ?? signal)));
  const combined = AbortSignal.any(inputs.map((input) => (input instanceof AbortController ? input.signal : input)));
  followed.set(combined, inputs);
  return combined;
}

function relayOf(signal: AbortSignal): AbortController | undefined {
  const source = sources.get(signal) ?? { useCount: 0, relay: undefined, relays: [] };
  sources.set(signal, source);
  source.useCount += 1;
  if (source.useCount % usesMax !== 0) return source.relay;
  if (source.relay === undefined) forwardAbort(signal, source);
  source.relay = new AbortController();
  source.relays = [...source.relays.filter((relay) => relay.deref() !== undefined), new WeakRef(source.relay)];
  return source.relay;
}

function forwardAbort(signal: AbortSignal, source: Source): void {
  const forward = () => {
    for (const relay of source.relays) relay.deref()?.abort(signal.reason);
  };
  signal.addEventListener("abort", forward, { once: true });
}
