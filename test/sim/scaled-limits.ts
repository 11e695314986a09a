// Changes the product's tables of limits for the duration of a seed. A process runs one seed at a time.

/** Overwrites some of `limits`, and restores them when the result is disposed. */
export function scaled<Limits extends object>(
  limits: Limits,
  changes: { readonly [Name in keyof Limits]?: number },
): Disposable {
  const originals = { ...limits };
  Object.assign(limits, changes);
  return { [Symbol.dispose]: () => void Object.assign(limits, originals) };
}
