// Tests whether an address accepts TCP connections. It sends nothing, so it needs neither TLS nor a login.

import { anySignal } from "./any-signal.ts";
import type { Clock } from "./clock.ts";
import type { TcpNetwork } from "./tcp.ts";

/** The time limit for a test connection. It is long enough for TCP to repeat one lost SYN. */
const dialMsMax = 2_000;

export interface DialFailure {
  /** True if the attempt timed out, as when packets are dropped. False if it was rejected, or the name is unknown. */
  readonly isSilent: boolean;
  readonly message: string;
}

/**
 * Tries a TCP connection to an address, and returns why it failed; undefined if it succeeds.
 * @throws the signal's reason.
 */
export async function dialFailure(
  { clock, tcp }: { readonly clock: Clock; readonly tcp: TcpNetwork },
  address: string,
  signal: AbortSignal,
): Promise<DialFailure | undefined> {
  const timeout = new AbortController();
  // Deferred, so that a connection that was made during a stall of this process is seen first.
  const timer = clock.setTimer(dialMsMax, () =>
    clock.defer(() => timeout.abort(new Error(`no connection within ${dialMsMax} ms`))),
  );
  try {
    (await tcp.connect(address, { data() {}, closed() {} }, anySignal([signal, timeout.signal]))).destroy();
    return undefined;
  } catch (error) {
    signal.throwIfAborted();
    return { isSilent: timeout.signal.aborted, message: (error as Error).message };
  } finally {
    timer.cancel();
  }
}
