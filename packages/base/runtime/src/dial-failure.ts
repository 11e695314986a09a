// Tests whether an address accepts TCP connections. It sends nothing, so it needs neither TLS nor a login.

import { anySignal } from "./any-signal.ts";
import type { Clock } from "./clock.ts";
import type { TcpNetwork } from "./tcp.ts";

/** Long enough for TCP to repeat one lost SYN. */
const dialMsMax = 2_000;

export interface DialFailure {
  /** The attempt timed out, as when packets are dropped. Otherwise it was rejected, or the name is unknown. */
  readonly isSilent: boolean;
  readonly message: string;
}

/** @returns undefined if the address accepts the connection. @throws the signal's reason. */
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
