// A cache bounded in bytes that evicts the least recently used value, and shares concurrent loads.

export interface CacheOptions<Value> {
  /** The size of the cache. The newest value is kept even if it alone is larger. */
  readonly bytesMax: number;
  sizeOf(value: Value): number;
  /** The buffer that a value keeps alive besides its own size. Values that share one count it once. */
  bufferOf?(value: Value): ArrayBufferLike;
  onEviction?(key: string, value: Value): void;
}

export class LoadingCache<Value> {
  readonly #options: CacheOptions<Value>;
  /** The cached values by key, least recently used first. */
  readonly #values = new Map<string, Value>();
  readonly #loads = new Map<string, Promise<Value>>();
  /** How many cached values share each buffer. */
  readonly #sharers = new Map<ArrayBufferLike, number>();
  #bytes = 0;

  constructor(options: CacheOptions<Value>) {
    this.#options = options;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get loadCount(): number {
    return this.#loads.size;
  }

  /** Whether the value is cached or being loaded. */
  has(key: string): boolean {
    return this.#values.has(key) || this.#loads.has(key);
  }

  /** Returns the cached value, if any, and marks it as recently used. */
  cached(key: string): Value | undefined {
    const value = this.#values.get(key);
    if (value === undefined) return undefined;
    this.#values.delete(key);
    this.#values.set(key, value);
    return value;
  }

  /** Returns the cached value, or loads and caches it. A failure is not cached. */
  async get(key: string, load: () => Promise<Value>): Promise<Value> {
    const known = this.cached(key) ?? this.#loads.get(key);
    if (known !== undefined) return known;
    const loading = load()
      .then((value) => this.#add(key, value))
      .finally(() => this.#loads.delete(key));
    this.#loads.set(key, loading);
    return loading;
  }

  /** Updates the cache's size for a value that enters (1) or leaves (-1). */
  #count(value: Value, change: 1 | -1): void {
    this.#bytes += change * this.#options.sizeOf(value);
    const buffer = this.#options.bufferOf?.(value);
    if (buffer === undefined) return;
    const before = this.#sharers.get(buffer) ?? 0;
    const after = before + change;
    if (before === 0 || after === 0) this.#bytes += change * buffer.byteLength;
    if (after === 0) this.#sharers.delete(buffer);
    else this.#sharers.set(buffer, after);
  }

  #add(key: string, value: Value): Value {
    const { bytesMax, onEviction } = this.#options;
    this.#count(value, 1);
    for (const [oldKey, oldValue] of this.#values) {
      if (this.#bytes <= bytesMax) break;
      this.#values.delete(oldKey);
      this.#count(oldValue, -1);
      onEviction?.(oldKey, oldValue);
    }
    this.#values.set(key, value);
    return value;
  }
}
