// Holds S3 credentials, and loads them again when they are old, about to expire or rejected.

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  readonly expiration?: Date | undefined;
}

export type CredentialSource = () => Promise<Credentials>;

/**
 * How often S3 keys without an expiry are reloaded. EC2 publishes new ones at least five minutes before the old
 * ones expire.
 */
const refreshMs = 60_000;
const expiryMarginMs = 300_000;
/**
 * The shortest interval between reloads that return the same rejected S3 keys, so that a store that rejects every
 * request cannot flood their source.
 */
const futileReloadMsMin = 1_000;

export class CredentialCache {
  readonly #load: CredentialSource;
  #current: Credentials | undefined;
  #loading: Promise<Credentials> | undefined;
  #refreshAtMs = 0;
  #replaceAtMs = 0;

  constructor(load: CredentialSource) {
    this.#load = load;
  }

  /**
   * Returns the S3 credentials, reloading them if they are due. If that fails, the previous keys stay in use,
   * since they may still be valid.
   */
  async get(): Promise<Credentials> {
    return this.#current !== undefined && performance.now() < this.#refreshAtMs ? this.#current : this.#reload();
  }

  /** Reloads keys that the store has rejected. @returns whether there are other keys now. */
  async replace(rejected: Credentials | undefined): Promise<boolean> {
    const hasOthers = () =>
      (["accessKeyId", "secretAccessKey", "sessionToken"] as const).some(
        (field) => this.#current?.[field] !== rejected?.[field],
      );
    if (!hasOthers() && performance.now() >= this.#replaceAtMs) {
      await this.#reload();
      if (!hasOthers()) this.#replaceAtMs = performance.now() + futileReloadMsMin;
    }
    return hasOthers();
  }

  #reload(): Promise<Credentials> {
    this.#loading ??= this.#load()
      .catch((error: unknown) => this.#current ?? Promise.reject(error))
      .then((credentials) => {
        const validMs = (credentials.expiration?.getTime() ?? 0) - Date.now() - expiryMarginMs;
        this.#refreshAtMs = performance.now() + Math.max(refreshMs, validMs);
        this.#current = credentials;
        return credentials;
      })
      .finally(() => {
        this.#loading = undefined;
      });
    return this.#loading;
  }
}
