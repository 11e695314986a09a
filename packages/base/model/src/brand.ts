// Makes `instanceof` work across copies of a package, as when two dependencies each install the SDK.

/**
 * Returns the symbol that `brandClass` puts on the prototype of the class called `name`. It is the same in every
 * installed copy and release of the package.
 */
export function brandKey(name: string): symbol {
  return Symbol.for(`varve.class.${name}`);
}

/**
 * Makes `value instanceof type` true also for instances from another installed copy of the package, if their class
 * was registered under the same `name` (its brand). Instances get no property of their own, and a subclass without
 * its own brand keeps the ordinary `instanceof`. Code that has tested a value in this way must not read its
 * `#private` fields.
 * @param name is spelled out because minifiers rename classes. It must never change.
 */
export function brandClass(type: { readonly prototype: object }, name: string): void {
  const key = brandKey(name);
  Object.defineProperty(type.prototype, key, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    configurable: true,
    value(this: unknown, value: unknown): boolean {
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      if (typeof value !== "object" || value === null) return false;
      const prototype: object | null = Object.getPrototypeOf(value);
      return prototype !== null && key in prototype;
    },
  });
}
