// Adapts the fetch size to a broker's bandwidth. A response is delivered whole, and delays the
// heartbeats and commits behind it, so on a slow link it must be small.

const targetMs = 2_000;
const bytesMin = 32_768;
const firstBytes = 262_144;
/**
 * The largest factor by which the fetch size grows at once. It limits the effect of a traffic shaper that lets a
 * short burst through.
 */
const growthMax = 4;

export class FetchSize {
  #bytes = firstBytes;

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Adapts the fetch size to the speed of a response.
   * @param elapsedMs from request to response.
   */
  observe(responseBytes: number, elapsedMs: number): void {
    const fitting = Math.floor(responseBytes * Math.min(growthMax, targetMs / elapsedMs));
    // A small, late response has waited for records, not for the link.
    const wasSlow = elapsedMs > targetMs && responseBytes * 2 >= this.#bytes;
    if (wasSlow || fitting > this.#bytes) this.#bytes = Math.max(bytesMin, fitting);
  }
}
