// Moves the wall clock of one process. It imports nothing, since every node of a thawed cluster preloads it.

/** Shifts `Date.now()` and `new Date()` alike, since grpc-js compares the two. @returns the function that undoes it. */
export function shiftDate(shiftMs: number): () => void {
  const original = Date;
  const now = () => original.now() + shiftMs;
  globalThis.Date = new Proxy(original, {
    construct: (target, args, newTarget) => Reflect.construct(target, args.length === 0 ? [now()] : args, newTarget),
    get: (target, key) => (key === "now" ? now : Reflect.get(target, key)),
  });
  return () => {
    globalThis.Date = original;
  };
}
